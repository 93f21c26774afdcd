/** One modal dialog at a time. It lives outside the screens, so a refresh cannot close it. */
import type { VNode } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { Store } from '../store.js';
import { Icon } from './icon.js';
import type { Parent } from './layout.js';

export const openDialog = new Store<VNode | undefined>(undefined);

export function closeDialog(): void {
  openDialog.set(undefined);
}

interface DialogProps extends Parent {
  readonly title: string;
  /** While a change is being sent, closing would hide its result. */
  readonly isBusy?: boolean;
}

/** The browser traps the focus and handles Escape. */
export function Dialog({ title, isBusy, children }: DialogProps): VNode {
  const element = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const opener = document.activeElement as HTMLElement | null;
    const dialog = element.current;
    dialog?.showModal();
    // Scrolling to the field would hide what the dialog is about.
    dialog?.querySelector<HTMLElement>('input, select')?.focus({ preventScroll: true });
    return () => {
      dialog?.close();
      (opener?.isConnected ? opener : document.querySelector('main'))?.focus();
    };
  }, []);
  return (
    <dialog
      ref={element}
      aria-labelledby="dialog-title"
      onCancel={(event) => isBusy && event.preventDefault()}
      onClose={(event) => event.currentTarget.isConnected && closeDialog()}
    >
      <div class="dialog-head">
        <h2 id="dialog-title">{title}</h2>
        <button
          type="button"
          class="quiet"
          aria-label="Close"
          disabled={isBusy}
          onClick={closeDialog}
        >
          <Icon name="close" />
        </button>
      </div>
      {children}
    </dialog>
  );
}
