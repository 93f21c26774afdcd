/** `pg-pool` ships no types, but those of `pg` describe its class. */
declare module 'pg-pool' {
  export { Pool as default } from 'pg';
}
