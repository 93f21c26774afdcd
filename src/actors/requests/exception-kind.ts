/** The kind of an access request whose item is the `@id` of a rule that must not stop its user. */
export const EXCEPTION_KIND = 'rule-exception';

/** The console page on which a user requests one. The rule's ID follows as `?rule=`. */
export const EXCEPTIONS_PATH = '/console/exceptions';
