/** The error codes of policy edits. */
import { problems } from '#runtime/problem.js';

export const editProblems = problems({
  policy_edit_rejected: {
    status: 409,
    title: 'The change cannot be made',
    meaning: 'The policy would be invalid, a test would fail, or no administrator would be left.',
    usualCause: 'Another file refers to what the change removes. Its preview lists the errors.',
  },
  policy_edit_conflict: {
    status: 409,
    title: 'The file has changed since the preview',
    meaning: 'The change was not made, because it could have other effects than those previewed.',
    usualCause: 'Another administrator edited the file. Preview the change again.',
  },
  policy_edit_manual: {
    status: 409,
    title: 'Halos cannot apply the change',
    meaning: 'The server may not write the file, and has no forge. The preview has the new text.',
    usualCause: 'Neither `--policy-edits` nor `--forge-file` is set, or the file is read-only.',
  },
});
