/** What the bundler compiles JSX to. The calls are smaller than the automatic runtime's. */
export { Fragment as JsxFragment, h as jsxElement } from 'preact';
