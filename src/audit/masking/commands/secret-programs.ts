/**
 * How programs take secrets, where the name of the option does not show it. Options such as
 * `--password` and `--api-key` need no entry. Lists are separated by spaces.
 */
import { COMPUTED } from './shell-lexer.js';

export interface Usage {
  /** The subcommand or option after which this entry applies. */
  readonly after?: RegExp;
  /** Another word that the command must have. */
  readonly needs?: RegExp;
  /** Options whose value follows, directly or as the next word. */
  readonly options?: string;
  /** Options whose value must follow directly; without one, the program prompts. */
  readonly attached?: string;
  /** Letters without a value, which can precede a short option, as in `-su`. */
  readonly flags?: string;
  /** The part of a value that precedes the secret. Values that do not match have none. */
  readonly prefix?: RegExp;
  /** Which operands are values. Options in `valued` take the next word, which is no operand. */
  readonly operands?: 'first' | 'second' | 'last' | 'all';
  readonly valued?: string;
  /** Its options end at the first operand, which starts another command. */
  readonly isWrapper?: boolean;
  /** It reads a secret from standard input. */
  readonly input?: boolean;
}

const USER = /^[^:]*:/;
const NAME = /^[^=]+=/;
const LOGIN = /^login$/;
const SECRETS = /^secrets?$/;
const MYSQL =
  'mysql mysqladmin mysqlbinlog mysqlcheck mysqldump mysqlimport mysqlpump mysqlsh mysqlshow ' +
  'mysqlslap mariadb mariadb-admin mariadb-check mariadb-dump mariadb-import mariabackup';
const MONGO = 'mongo mongosh mongodump mongorestore mongoexport mongoimport mongostat mongotop';
const LDAP = 'ldapsearch ldapadd ldapmodify ldapdelete ldapwhoami ldapcompare ldappasswd';
const REDIS = 'redis-cli redis-benchmark valkey-cli keydb-cli';
const REGISTRIES = 'docker podman nerdctl buildah skopeo helm oras crane regctl cosign oc cf';
const SNMP =
  'snmpwalk snmpbulkwalk snmpget snmpgetnext snmpbulkget snmpset snmptable snmpstatus snmptrap';
/** A network share, as in `//host/share`. */
const SHARE = /^(?:\/\/|\\)/;
const SMB_VALUED =
  '-A -D -I -O -R -T -U -W -b -c -d -l -m -n -p -s -t --authentication-file --command ' +
  '--directory --ip-address --max-protocol --option --port --user --workgroup';
/** Windows programs write options as `/add`, and prompt for `*`. */
const NO_SWITCH = /^(?![/*])/;
/** The rest of PowerShell's `$env:NAME` would look like literal text. */
const NO_VARIABLE = new RegExp(`^(?!${COMPUTED})`);
const OPENSSL_SOURCES = '-pass -passin -passout -password -passcerts';

const USAGES: ReadonlyArray<readonly [programs: string, usage: Usage]> = [
  [MYSQL, { attached: '-p', flags: 'ABCENfnqstv' }],
  ['mysqladmin mariadb-admin', { after: /^password$/, operands: 'last' }],
  [`${MONGO} mycli cypher-shell cqlsh arangosh beeline influx`, { options: '-p' }],
  ['sqlcmd bcp osql tsql mssql-cli ipmitool', { options: '-P' }],
  ['mosquitto_pub mosquitto_sub', { options: '-P' }],
  ['sqlplus sqlldr expdp impdp rman', { operands: 'all', prefix: /^[\w=]+\// }],
  [REDIS, { options: '-a' }],
  [REDIS, { after: /^auth$/i, operands: 'last' }],
  [REDIS, { after: /^setuser$/i, operands: 'all', prefix: /^[<>]/ }],
  ['neo4j-admin', { after: /^set-initial-password$/, operands: 'first' }],
  ['grafana grafana-cli', { after: /^reset-admin-password$/, operands: 'last' }],
  ['rabbitmqctl', { after: /^(?:add_user|change_password|authenticate_user)$/, operands: 'last' }],
  ['rabbitmqadmin useradd usermod groupadd', { options: '-p' }],
  ['sshpass', { options: '-p', flags: 'v', valued: '-f -d -P', isWrapper: true }],
  ['ssh-keygen', { options: '-N -P', flags: 'pqy' }],
  ['plink pscp psftp', { options: '-pw' }],
  [REGISTRIES, { after: LOGIN, options: '-p' }],
  ['docker podman', { after: SECRETS, input: true }],
  ['skopeo podman buildah', { options: '--creds --src-creds --dest-creds', prefix: USER }],
  ['curl', { options: '-u -U -E --user --proxy-user --cert', flags: 'fgGiIkLsSv', prefix: USER }],
  ['curl', { options: '--oauth2-bearer' }],
  ['curl', { options: '-b --cookie', flags: 'fikLsSv', prefix: NAME }],
  ['curl', { options: '-x --proxy', prefix: /^[^:/]+:(?=[^/]*@)/ }],
  ['http https xh', { options: '-a --auth', prefix: /^(?:[^:]*:)?/ }],
  ['ab', { options: '-A -P', prefix: USER }],
  ['etcdctl', { options: '--user', prefix: USER }],
  ['lftp', { options: '-u', prefix: /^[^,:]*[,:]/ }],
  ['smbclient rpcclient smbget smbcacls net', { options: '-U --user', prefix: /^[^%]*%/ }],
  ['smbclient', { after: SHARE, operands: 'first', valued: SMB_VALUED }],
  ['net', { after: SHARE, needs: /^use$/i, operands: 'first', prefix: NO_SWITCH }],
  ['net', { after: /^user$/i, operands: 'second', prefix: NO_SWITCH }],
  ['cmdkey', { operands: 'all', prefix: /^\/pass:/i }],
  ['convertto-securestring', { operands: 'first', valued: '-Key -SecureKey', prefix: NO_VARIABLE }],
  ['dscl', { after: /^-passwd$/, operands: 'all', prefix: NO_SWITCH }],
  [SNMP, { options: '-c -A -X' }],
  ['rdesktop evil-winrm', { options: '-p' }],
  ['xfreerdp', { operands: 'all', prefix: /^\/p:/ }],
  [LDAP, { options: '-w', flags: 'xLZv' }],
  ['ldappasswd slappasswd', { options: '-s -a' }],
  [
    'htpasswd mosquitto_passwd',
    { after: /^-[A-Za-z]*b[A-Za-z]*$/, operands: 'last', valued: '-C' },
  ],
  ['htpasswd', { after: /^-[A-Za-z]*i[A-Za-z]*$/, input: true }],
  ['openssl', { options: OPENSSL_SOURCES, prefix: /^pass:/ }],
  ['openssl', { options: '-k -K -hmac -psk' }],
  ['openssl', { after: /^passwd$/, operands: 'last', valued: '-salt -in' }],
  ['openssl', { after: /^-?stdin$/, input: true }],
  ['keytool jarsigner', { options: '-new' }],
  ['apksigner', { options: '--ks-pass --key-pass', prefix: /^pass:/ }],
  ['zip unzip', { options: '-P', flags: 'ejloqrt9' }],
  ['7z 7za 7zz rar unrar', { attached: '-p -hp' }],
  ['security', { after: /^add-\w+-password$/, options: '-w' }],
  ['security', { after: /-keychain$|^import$|^set-key-/, options: '-p -P' }],
  ['security', { after: /^set-key-/, options: '-k' }],
  ['aws', { after: /^put-parameter$/, options: '--value' }],
  ['az', { after: /^(?:login|sql|mysql|postgres)$/, options: '-p' }],
  ['az', { after: SECRETS, options: '--value' }],
  ['az', { options: '--secrets', prefix: NAME }],
  ['gcloud', { after: SECRETS, input: true }],
  ['kubectl oc', { after: SECRETS, options: '--from-literal', prefix: NAME, input: true }],
  ['gh', { after: SECRETS, options: '-b --body', input: true }],
  ['glab', { after: /^variable$/, options: '-v --value', input: true }],
  ['glab doctl', { after: /^auth$/, options: '-t' }],
  ['vault bao', { after: /^(?:login|unseal)$/, operands: 'last', prefix: /^(?![a-z_]+=.)/ }],
  ['vault bao', { after: /^(?:login|put|patch)$/, input: true }],
  ['vault bao', { after: /^(?:put|patch)$/, operands: 'all', prefix: NAME }],
  ['vault bao', { after: /^write$/, needs: /^secrets?\//, operands: 'all', prefix: NAME }],
  ['fly flyctl supabase doppler infisical', { after: SECRETS, operands: 'all', prefix: NAME }],
  ['wrangler vercel', { after: /^(?:secret|env)$/, input: true }],
  ['pulumi', { after: /^set$/, needs: /^--secret$/, operands: 'last', valued: '-s --stack' }],
  ['dotnet', { after: /^set$/, needs: /^user-secrets$/, operands: 'last', valued: '-p --project' }],
  ['dotnet nuget', { after: /^push$/, options: '-k' }],
  ['twine poetry uv', { after: /^(?:upload|publish)$/, options: '-p' }],
  ['poetry', { after: /^(?:pypi-token|http-basic)\./, operands: 'last' }],
  ['cargo', { after: LOGIN, operands: 'last', valued: '--registry', input: true }],
  ['wandb', { after: LOGIN, operands: 'last', valued: '--host' }],
  ['rclone', { after: /^obscure$/, operands: 'first', input: true }],
  ['caddy', { after: /^hash-password$/, options: '-p --plaintext', input: true }],
  ['pdftk', { options: 'input_pw owner_pw user_pw' }],
  ['mc', { after: /^add$/, needs: /^user$/, operands: 'last' }],
  ['snyk ngrok', { after: /^(?:auth|authtoken|add-authtoken)$/, operands: 'last' }],
  ['mc', { after: /^set$/, needs: /^alias$/, operands: 'last', valued: '--api --path' }],
  ['ansible-vault', { after: /^encrypt_string$/, operands: 'last', valued: '-n --name' }],
  ['nmcli', { options: 'password wifi-sec.psk' }],
  ['wpa_passphrase mkpasswd', { operands: 'last', valued: '-m -S' }],
  ['sudo', { after: /^(?:-[Ek]?S[Ekv]?|--stdin)$/, input: true }],
  ['passwd chpasswd smbpasswd kinit cryptsetup', { input: true }],
];

const BY_PROGRAM = new Map<string, Usage[]>();
for (const [programs, usage] of USAGES) {
  for (const name of programs.split(' ')) BY_PROGRAM.set(name, [...usagesOf(name), usage]);
}

export function usagesOf(program: string): readonly Usage[] {
  return BY_PROGRAM.get(program) ?? [];
}
