/** A button that fetches or builds a file, and reports a failure in place. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { asApiError } from '../api/client.js';
import { save } from '../text/download.js';
import type { Parent } from './layout.js';

interface Props extends Parent {
  readonly name: string;
  readonly load: () => Promise<Blob>;
  readonly look?: 'primary';
}

const showWhole = (element: HTMLElement | null): void =>
  element?.scrollIntoView({ block: 'nearest' });

/** Saves the result of `load` as a file, only once all of it has arrived. */
export function DownloadButton({ name, load, look, children }: Props): VNode {
  const [isBusy, setBusy] = useState(false);
  const [failure, setFailure] = useState<string>();
  const download = async (): Promise<void> => {
    if (isBusy) return;
    setBusy(true);
    setFailure(undefined);
    try {
      save(name, await load());
    } catch (error) {
      setFailure(asApiError(error).message);
    }
    setBusy(false);
  };
  return (
    <>
      {failure && (
        <span role="alert" ref={showWhole}>
          The download failed: {failure}
        </span>
      )}
      <button type="button" class={look} aria-disabled={isBusy} onClick={download}>
        {isBusy ? 'Preparing…' : children}
      </button>
    </>
  );
}
