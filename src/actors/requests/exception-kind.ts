/** The kind of an access request for an exception: its item is the `@id` of the rule to lift. */
export const EXCEPTION_KIND = 'rule-exception';

/** The console page on which a user requests one. The rule's ID follows as `?rule=`. */
export const EXCEPTIONS_PATH = '/console/exceptions';
