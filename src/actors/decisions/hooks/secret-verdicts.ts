/** The verdicts of the guard for hidden secrets. `halod` needs them too, during an outage. */

const REWRITE_RULES = ['secret_file_rewrite'] as const;

export const SECRET_VERDICTS = {
  /** The hook has found the secret in the file. */
  byContent: {
    rewrite: {
      result: 'confirm',
      rules: REWRITE_RULES,
      message:
        'This can remove a secret that Git cannot restore, and that the model may not have seen. ' +
        'Edit only the lines that must change.',
    },
    deletion: {
      result: 'confirm',
      rules: REWRITE_RULES,
      message:
        'This deletes a secret that Git cannot restore, and that the model may not be able to ' +
        'write again.',
    },
  },
  /** The policy does not let the model read the file unasked. */
  byName: {
    rewrite: {
      result: 'confirm',
      rules: REWRITE_RULES,
      message:
        'This replaces a whole file of secrets, which the model may not have seen. ' +
        'Edit only the lines that must change.',
    },
    deletion: {
      result: 'confirm',
      rules: REWRITE_RULES,
      message:
        'This deletes a whole file of secrets, which the model may not be able to write again.',
    },
  },
  openShell: {
    result: 'confirm',
    rules: ['secret_open_shell'],
    message:
      'Halos cannot check the input of this shell, which could overwrite a hidden secret. ' +
      'Run each command separately.',
  },
} as const;
