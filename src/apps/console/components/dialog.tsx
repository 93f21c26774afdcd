/** One modal dialog at a time. It lives outside the screens, so a refresh cannot close it. */

import type { VNode } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { ApiError } from '../api/client.js';
import { Store } from '../store.js';
import { Icon } from './icon.js';
import { Notice, type Parent } from './layout.js';
import { ErrorDetail } from './view.js';

export const openDialog = new Store<VNode | undefined>(undefined);

export function closeDialog(): void {
  openDialog.set(undefined);
}

interface DialogProps extends Parent {
  readonly title: string;
  /** Prevents closing while a change is being sent, because that would hide its result. */
  readonly isBusy?: boolean;
  readonly isWide?: boolean | undefined;
}

/** A native modal dialog, so the browser traps the focus and handles Escape. */
export function Dialog({ title, isBusy, isWide, children }: DialogProps): VNode {
  const element = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const opener = document.activeElement as HTMLElement | null;
    const dialog = element.current;
    dialog?.showModal();
    // Scrolling to the field would hide what the dialog is about.
    dialog
      ?.querySelector<HTMLElement>('input:not([type=checkbox]), select, textarea')
      ?.focus({ preventScroll: true });
    return () => {
      dialog?.close();
      (opener?.isConnected ? opener : document.querySelector('main'))?.focus();
    };
  }, []);
  return (
    <dialog
      ref={element}
      class={isWide ? 'large' : undefined}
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

interface FootProps extends Parent {
  readonly error?: ApiError | undefined;
  /** The failed request was a change, whose outcome an outage leaves unknown. */
  readonly isChange?: boolean;
}

/** A dialog's error and buttons. They stay in sight, however far its content is scrolled. */
export function DialogFoot({ error, isChange, children }: FootProps): VNode {
  return (
    <div class="dialog-foot">
      {error && (
        <div role="alert">
          <Notice tone="danger" title={error.message}>
            {isChange && error.isOutage && (
              <p>
                The change is not confirmed.{' '}
                {error.isRepeatable
                  ? 'Retrying cannot apply it twice.'
                  : 'Check whether it took effect before you retry.'}
              </p>
            )}
            <ErrorDetail error={error} />
          </Notice>
        </div>
      )}
      {children}
    </div>
  );
}
