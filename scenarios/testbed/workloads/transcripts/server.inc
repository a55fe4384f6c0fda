R"transcripts(
== the state of a connection
HELLO 4 => -NOPROTO unsupported protocol version
HELLO 3 SETNAME "a b" => -ERR Client names cannot contain spaces, newlines or ...
HELLO 3 BOGUS => -ERR Syntax error in HELLO option 'BOGUS'
HELLO 3 SETNAME worker => {...proto :3...}
CLIENT GETNAME => worker
EVAL "return {{big_number = '12345678901234567890123'}, {verbatim_string = {format = 'txt', string = 'text'}}, {map = {a = 1}}, {set = {b = true}}}" 0 => [(12345678901234567890123 =text {a :1} ~[b]]
INCRBYFLOAT f 1.5 => 1.5
CLIENT SETINFO LIB-NAME lib => +OK
CLIENT SETINFO LIB-VER "1 0" => -ERR LIB-VER cannot contain spaces, newlines or special ...
CLIENT SETINFO BOGUS x => -ERR Unrecognized option 'BOGUS'
CLIENT NO-TOUCH on => +OK
CLIENT NO-TOUCH maybe => -ERR syntax error
CLIENT CAPA redirect other => +OK
CLIENT REPLY maybe => -ERR syntax error
CLIENT BOGUS => -ERR unknown subcommand 'BOGUS'. Try CLIENT HELP.
SELECT 99 => -ERR DB index is out of range
SELECT 1 => +OK
CLIENT INFO => =...name=worker ...flags=T capa=r db=1 ...lib-name=lib ...
0b: CLIENT LIST NAME worker FLAGS T CAPA r DB 1 LIB-NAME lib USER default NOT-TYPE pubsub SKIPME yes => ...name=worker ...
0b: CLIENT LIST NAME worker IDLE 1000 => ""
0b: CLIENT KILL MAXAGE 1000 => :0
0b: CLIENT KILL NAME worker NOT-DB 1 => :0
0b: CLIENT KILL NAME worker DB 99 => -ERR DB number should be between 0 and 15
0b: CLIENT KILL NAME worker NOT-FLAGS Z => -ERR Unknown flags found in the NOT-FLAGS filter: Z
0b: CLIENT KILL 192.0.2.1:1 => -ERR No such client
RESET => +RESET
CLIENT GETNAME => nil
GET f => 1.5
CLIENT SETNAME last => +OK
CLIENT KILL NAME last SKIPME no => :1
=> closed
0b: QUIT => +OK
0b: => closed
== requests that are no RESP arrays
!bytes 0 "SET inline \"a\\x41 b\"\r\nGET inline\r\n"
=> +OK
=> aA b
!bytes 0 "SET inline \"open\r\n"
=> -ERR Protocol error: unbalanced quotes in request
=> closed
!bytes 0b "*1\r\n:1\r\n"
0b: => -ERR Protocol error: expected '$', got ':'
0b: => closed
!bytes 0c "POST / HTTP/1.1\r\nDEL inline\r\n"
0c: => closed
0d: EXISTS inline => :1
== transactions
DISCARD => -ERR DISCARD without MULTI
SET k 1 => +OK
WATCH k k => +OK
0b: SWAPDB 0 1 => +OK
MULTI => +OK
SET k 2 => +QUEUED
EXEC => nil
MULTI => +OK
SET k 3 => +QUEUED
SAVE => -ERR Command ...not allowed inside a transaction
EXEC => -EXECABORT Transaction discarded because of previous errors.
MULTI => +OK
SET k 4 => +QUEUED
RESET => +RESET
EXISTS k => :0
WATCH k => +OK
0b: SET k 5 PX 5 => +OK
!sleep 10
MULTI => +OK
EXEC => nil
== blocked clients
0b: BLMOVE from to LEFT LEFT 0 &
0c: BLPOP q1 q2 q3 to 0 &
INFO clients ~> ...blocked_clients:2...
RPUSH from x => :1
0b: => x
0c: => [to x]
SELECT 1 => +OK
RPUSH swapped y => :1
0b: BLPOP swapped 0 &
INFO clients ~> ...blocked_clients:1...
SWAPDB 0 1 => +OK
0b: => [swapped y]
SELECT 0 => +OK
XGROUP CREATE r g $ MKSTREAM => +OK
0b: XREADGROUP GROUP g c BLOCK 0 STREAMS r > &
0c: XREAD BLOCK 0 STREAMS r r2 r3 r4 $ $ $ $ &
INFO clients ~> ...blocked_clients:2...
XGROUP DESTROY r g => :1
0b: => -NOGROUP No such key 'r' or consumer group 'g' in ...
XADD r3 1-1 f v => 1-1
0c: => [[r3 [[1-1 [f v]]]]]
0b: BZMPOP 0 4 z1 z2 z3 z4 MAX &
INFO clients ~> ...blocked_clients:1...
CLIENT UNBLOCK 1 BOGUS => -ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR
EVAL "redis.call('ZADD', 'z4', 1, 'a') redis.call('ZADD', 'z2', 1, 'b') redis.call('DEL', 'z4')" 0 => nil
0b: => [z2 [[b 1]]]
== pauses
CLIENT PAUSE 10 SOME => -ERR CLIENT PAUSE mode must be WRITE or ALL
CLIENT PAUSE 9223372036854775807 => -ERR timeout is out of range
SET k 1 PX 100 => +OK
CLIENT PAUSE 100000 WRITE => +OK
CLIENT PAUSE 1 WRITE => +OK
0b: EVAL "return redis.call('INCR', KEYS[1])" 1 n &
0c: MSET a 1 b 1 c 1 &
!sleep 300
MGET k n a => [nil nil nil]
DBSIZE => :1
CLIENT UNPAUSE => +OK
0b: => :1
0c: => +OK
== subscriptions and tracking
UNSUBSCRIBE => [unsubscribe nil :0]
0b: SSUBSCRIBE shard => [ssubscribe shard :1]
0b: GET k => -ERR Can't execute 'get': only (P|S)SUBSCRIBE / ...
PUBSUB SHARDCHANNELS => [shard]
PUBSUB SHARDNUMSUB shard other => [shard :1 other :0]
CLIENT GETREDIR => :-1
CLIENT TRACKING on PREFIX a => -ERR PREFIX option requires BCAST mode to be enabled
CLIENT TRACKING on BCAST OPTIN => -ERR OPTIN and OPTOUT are not compatible with BCAST
CLIENT TRACKING on OPTIN OPTOUT => -ERR You can't specify both OPTIN mode and OPTOUT mode
CLIENT TRACKING on REDIRECT 99999 => -ERR The client ID you want redirect to does not exist
CLIENT TRACKING on OPTIN NOLOOP => +OK
CLIENT TRACKING on OPTOUT => -ERR You can't switch OPTIN/OPTOUT mode before disabling ...
CLIENT TRACKING on BCAST => -ERR You can't switch BCAST mode on/off before disabling ...
CLIENT CACHING no => -ERR CLIENT CACHING NO is only valid when tracking is ...
CLIENT CACHING yes => +OK
CLIENT TRACKINGINFO => [flags [on optin caching-yes noloop] redirect :0 prefixes []]
CLIENT TRACKING off => +OK
HELLO 3
CLIENT TRACKING on BCAST PREFIX a NOLOOP => +OK
CLIENT TRACKINGINFO => {flags ~[on bcast noloop] redirect :0 prefixes [a]}
SET a1 own => +OK
0c: MSET b1 1 a2 1 => +OK
=> >[invalidate [a2]]
CLIENT TRACKING off => +OK
0c: SET a3 1 => +OK
0c: CLIENT ID => <gone>
CLIENT TRACKING on REDIRECT <gone> => +OK
GET a1 => own
CLIENT KILL ID <gone> => :1
!sleep 10
0d: SET a1 other => +OK
=> >[tracking-redir-broken :<gone>]
CLIENT TRACKINGINFO => {flags ~[on broken_redirect] ...}
== MONITOR and the logs hide secrets
0b: MONITOR => +OK
0c: HELLO 2 AUTH default secret
0b: => +..."HELLO" "2" "AUTH" "(redacted)" "(redacted)"
0c: AUTH default secret => +OK
0b: => +..."AUTH" "(redacted)" "(redacted)"
CONFIG SET slowlog-log-slower-than 0 => +OK
ACL SETUSER u >secret => +OK
SLOWLOG GET 1 => [[... [ACL SETUSER (redacted) (redacted)] ...]]
CONFIG SET primaryauth secret => +OK
SLOWLOG GET 1 => [[... [CONFIG SET primaryauth (redacted)] ...]]
== passwords
ACL SETUSER u on >one >two >two +ping +acl|whoami => +OK
ACL SETUSER u <three => -ERR Error in ACL SETUSER modifier '(redacted)': The password ...
ACL SETUSER u #short => -ERR Error in ACL SETUSER modifier '(redacted)': The password ...
ACL SETUSER u <one +nosuch => -ERR Error in ACL SETUSER modifier '+nosuch': Unknown ...
0b: AUTH u one => +OK
0b: ACL WHOAMI => u
0b: ACL USERS => -NOPERM ...
ACL SETUSER u <one => +OK
0c: AUTH u one => -WRONGPASS ...
0c: HELLO 2 AUTH u one SETNAME never => -WRONGPASS ...
0c: CLIENT GETNAME => nil
0b: AUTH u one => -WRONGPASS ...
0b: ACL WHOAMI => u
ACL SETUSER u resetpass => +OK
0c: AUTH u two => -WRONGPASS ...
ACL SETUSER "a b" => -ERR Usernames can't contain spaces or null characters
ACL SETUSER u "(+get" => -ERR Unmatched parenthesis in acl selector starting at ...
ACL DELUSER u default => -ERR The 'default' user cannot be removed
ACL USERS => [default u]
ACL GENPASS 0 => -ERR ACL GENPASS argument must be the number of bits for ...
ACL GENPASS 20 => <password>
CONFIG SET requirepass <password> => +OK
0d: GET k => -NOAUTH ...
0d: HELLO 3 => -NOAUTH ...
0d: AUTH wrong => -WRONGPASS ...
0d: AUTH <password> => +OK
0d: RESET => +RESET
0d: GET k => -NOAUTH ...
CONFIG SET requirepass "" => +OK
== roles
ACL SETROLE reader ~a* +get => +OK
ACL SETUSER member on >one role=nosuch => -ERR ...
ACL SETUSER member on >one role=reader => +OK
ACL ROLES => [reader]
0b: AUTH member one => +OK
0b: GET a => nil
0b: GET b => -NOPERM ...
ACL SETROLE reader ~b* => +OK
0b: GET b => nil
ACL DELROLE reader => -ERR ...
ACL SETUSER member resetroles => +OK
0b: GET a => -NOPERM ...
ACL DELROLE reader nosuch => :1
ACL GETROLE reader => nil
ACL DELUSER member => :1
== conditions of EXEC, and MOVE with REPLACE
SET a 1 => +OK
MULTI => +OK
INCR n => +QUEUED
EXEC IFEQ a 1 IFNE b 1 NX c XX a => [:1]
MULTI => +OK
INCR n => +QUEUED
EXEC IFEQ a 2 => nil
MULTI => +OK
EXEC IFEQ a => -EXECABORT ...
MOVE a 1 => :1
SET a 2 => +OK
MOVE a 1 => :0
MOVE a 1 REPLACE => :1
== rules for subcommands, first args, databases and patterns
ACL CAT => [...keyspace...]
ACL CAT hyperloglog => [...pfadd...]
ACL CAT nosuch => -ERR Unknown category 'nosuch'
ACL SETUSER u +get| => -ERR Error in ACL SETUSER modifier '+get|': Syntax error
ACL SETUSER u +nosuch|x => -ERR Error in ACL SETUSER modifier '+nosuch|x': Unknown ...
ACL SETUSER u +config|get|x => -ERR Error in ACL SETUSER modifier '+config|get|x': ...
ACL SETUSER u db=x => -ERR Error in ACL SETUSER modifier 'db=x': Syntax error
ACL SETUSER u "&a b" => -ERR Error in ACL SETUSER modifier '&a b': Syntax error
ACL SETUSER u bogus => -ERR Error in ACL SETUSER modifier 'bogus': Syntax error
ACL SETUSER u on nopass %R~a* %W~a* %R~w* +@all -config +config|get -echo +echo|yes -@dangerous +sort +swapdb +flushall db=0,1 => +OK
ACL DRYRUN nosuch GET k => -ERR User 'nosuch' not found
ACL DRYRUN u NOSUCH => -ERR Command 'NOSUCH' not found
ACL DRYRUN u GET => -ERR wrong number of arguments for 'get' command
RPUSH a 1 => :1
SET b1 secret => +OK
0b: AUTH u any => +OK
0b: ECHO YES => YES
0b: ECHO no => -NOPERM ...
0b: CONFIG SET maxmemory 1 => -NOPERM ...
0b: SORT a GET b* => -ERR GET option of SORT denied due to insufficient ACL ...
0b: SORT a BY b* => -ERR BY option of SORT denied due to insufficient ACL ...
0b: EVAL "return {redis.acl_check_cmd('GET', 'a'), redis.acl_check_cmd('SET', 'w', 1) or 0}" 0 => [:1 :0]
0b: SELECT 2 => -NOPERM ...
0b: MOVE a 2 => -NOPERM ...
0b: COPY a a2 DB 2 => -NOPERM ...
0b: COPY a a2 DB 1 => :1
0b: SWAPDB 0 2 => -NOPERM ...
0b: FLUSHALL => -NOPERM ...
0b: EVAL "redis.call('SELECT', 2)" 0 => -ERR ACL failure in...
ACL SETUSER u %R~* (+set ~b* db=2) +select alldbs => +OK
0b: SORT a GET b* => [secret]
0b: MULTI => +OK
0b: SELECT 2 => +QUEUED
0b: SET b 1 => +QUEUED
0b: EXEC => [+OK +OK]
0b: SELECT 0 => +OK
0b: SET b 1 => -NOPERM ...
== clients that listen or wait lose their rights
ACL SETUSER u on nopass +@all ~* &news &more* => +OK
0b: AUTH u any => +OK
0b: PSUBSCRIBE new* => -NOPERM ...
0b: PSUBSCRIBE more* => [psubscribe more* :1]
0c: AUTH u any => +OK
0c: SUBSCRIBE news => [subscribe news :1]
0d: AUTH u any => +OK
0d: BLPOP queue 0 &
INFO clients ~> ...blocked_clients:1...
ACL SETUSER u resetchannels &news resetkeys ~other => +OK
0b: => closed
PUBLISH news m => :1
0c: => [message news m]
RPUSH queue secret => :1
0d: => -NOPERM ...
LLEN queue => :1
== a monitor loses its right
ACL SETUSER u on nopass +@all ~* => +OK
0b: AUTH u any => +OK
0b: MONITOR => +OK
ACL SETUSER u -monitor => +OK
SET k secret => +OK
0b: => closed
== protected mode
CONFIG SET protected-mode yes => +OK
!bytes 0b ""
INFO stats ~> ...rejected_connections:1...
CONFIG SET requirepass secret => +OK
0c: AUTH secret => +OK
CONFIG SET protected-mode no requirepass "" => +OK
== a node without free memory
SET k v => +OK
RPUSH l 1 2 3 => :3
0b: MULTI => +OK
0b: SET queued 1 => +QUEUED
CONFIG SET maxmemory 1 => +OK
0b: EXEC => -EXECABORT Transaction discarded because of: OOM command ...
APPEND k v => -OOM ...
SETRANGE k 9 v => -OOM ...
SETBIT k 99 1 => -OOM ...
BITFIELD k SET u8 99 1 => -OOM ...
INCR n => -OOM ...
MSET a 1 => -OOM ...
LINSERT l BEFORE 1 0 => -OOM ...
LSET l 0 x => -OOM ...
LMOVE l m LEFT LEFT => -OOM ...
HSET h f v => -OOM ...
HINCRBY h f 1 => -OOM ...
HSETEX h EX 9 FIELDS 1 f v => -OOM ...
SADD s m => -OOM ...
SUNIONSTORE s s2 => -OOM ...
ZADD z 1 m => -OOM ...
ZRANGESTORE z z2 0 1 => -OOM ...
GEOADD g 1 1 m => -OOM ...
XADD r * f v => -OOM ...
XGROUP CREATE r g 0 MKSTREAM => -OOM ...
PFADD p a => -OOM ...
COPY k twin => -OOM ...
SORT l STORE sorted => -OOM ...
FUNCTION LOAD "#!lua name=x\nredis.register_function('f', function() end)" => -OOM ...
EVAL "#!lua\nreturn 1" 0 => -OOM ...
EVAL "return redis.call('SET', KEYS[1], 1)" 1 a => -OOM ...
EVAL "#!lua flags=no-writes\nreturn redis.call('GET', KEYS[1])" 1 k => v
EVAL "redis.call('LPOP', KEYS[1]) return redis.call('RPUSH', KEYS[1], 4)" 1 l => :3
EVAL "#!lua flags=allow-oom\nreturn redis.call('RPUSH', KEYS[1], 5)" 1 l => :4
LPOP l => 2
EXPIREAT k 4102444800 => :1
DBSIZE => :2
CONFIG SET maxmemory-policy volatile-random maxmemory-eviction-tenacity 50 => +OK
SET a 1 => -OOM ...
KEYS * ~> [l]
CONFIG SET maxmemory 0 => +OK
SET a 1 => +OK
== access times survive a snapshot
CONFIG SET maxmemory-policy allkeys-lfu => +OK
SET k 12 => +OK
DUMP k => <dump>
RESTORE often 0 <dump> FREQ 100 => +OK
DEBUG RELOAD => +OK
OBJECT FREQ often => :100
CONFIG SET maxmemory-policy allkeys-lru => +OK
RESTORE old 0 <dump> IDLETIME 10000 => +OK
DEBUG RELOAD => +OK
OBJECT IDLETIME old => :1000...
OBJECT ENCODING old => int
== import mode keeps expired keys
CLIENT IMPORT-SOURCE on => -ERR Server is not in import mode
CONFIG SET import-mode yes => +OK
CLIENT IMPORT-SOURCE on => +OK
SET k 1 PX 5 => +OK
!sleep 300
0b: GET k => nil
INCR k => :2
CLIENT IMPORT-SOURCE off => +OK
CONFIG SET import-mode no => +OK
DBSIZE ~> :0
== the cache of scripts
SCRIPT LOAD "return 'kept'" => <sha>
SCRIPT SHOW <sha> => return 'kept'
SCRIPT SHOW 0000000000000000000000000000000000000000 => -NOSCRIPT ...
SCRIPT FLUSH BOGUS => -ERR SCRIPT FLUSH only support SYNC|ASYNC option
EVALSHA_RO <sha> 0 => kept
SCRIPT KILL => -NOTBUSY No scripts in execution right now.
FUNCTION KILL => -NOTBUSY No scripts in execution right now.
== functions that reach beyond the sandbox need an option
EVAL "return newproxy" 0 => -ERR ...nonexistent global variable 'newproxy'...
CONFIG SET lua-enable-insecure-api yes => +OK
EVAL "return type(getmetatable(newproxy(newproxy(true))))" 0 => table
== a script that does not end
CONFIG SET busy-reply-threshold 1 => +OK
DEBUG SET-DISABLE-DENY-SCRIPTS 1 => +OK
0b: EVAL "while true do redis.call('DEBUG', 'SLEEP', '0.01') end" 1 k &
GET k ~> -BUSY ...
FUNCTION KILL => -BUSY ...
SHUTDOWN => -BUSY ...
SCRIPT KILL => +OK
0b: => -ERR Script killed by user with SCRIPT KILL....
GET k => nil
== a replica's limits
SET k v => +OK
WAIT 1 0 => :1
WAIT 1 -1 => -ERR timeout is negative
WAITAOF 2 0 0 => -ERR value is out of range...
ROLE => [master :... [[<ip1> 6379 ...]]]
1: ROLE => [slave <ip0> :6379 connected :...]
1: WAIT 0 0 => -ERR WAIT cannot be used with replica instances...
1: WAITAOF 0 0 0 => -ERR WAITAOF cannot be used with replica instances...
1: EVAL "#!lua\nreturn 1" 0 => -READONLY ...
1b: CLIENT CAPA redirect => +OK
1b: GET k => -REDIRECT <ip0>:6379
1b: READONLY => +OK
1b: GET k => v
1b: SET k w => -REDIRECT <ip0>:6379
1: CONFIG SET replica-serve-stale-data no => +OK
1: REPLICAOF <ip0> 1 => +OK
1: EVAL "#!lua flags=no-writes\nreturn 1" 0 => -MASTERDOWN ...
1: EVAL "#!lua flags=no-writes,allow-stale\nreturn 1" 0 => :1
1: EVAL "#!lua flags=no-writes,allow-stale\nreturn redis.call('GET', KEYS[1])" 1 k => -...stale replica...
SET k w => +OK
1: CONFIG SET replica-announce-ip 192.0.2.7 replica-serve-stale-data yes => +OK
1: REPLICAOF <ip0> 6379 => +OK
ROLE ~> [master :... [[192.0.2.7 6379 ...]]]
1: GET k ~> w
== FAILOVER and back
FAILOVER ABORT => -ERR No failover in progress.
FAILOVER TIMEOUT 0 => -ERR FAILOVER timeout must be greater than 0
FAILOVER FORCE => -ERR FAILOVER with force option requires...
FAILOVER BOGUS => -ERR syntax error
RPUSH l before => :1
0b: BLPOP queue 0 &
INFO clients ~> ...blocked_clients:1...
FAILOVER => +OK
0b: => -UNBLOCKED ...
1: RPUSH l after ~> :2
ROLE ~> [slave <ip1> :6379 connected :...]
1: ROLE ~> [master :... [[<ip0> 6379 ...]]]
1: FAILOVER TO <ip0> 6379 TIMEOUT 5000 FORCE => +OK
RPUSH l back ~> :3
1: LRANGE l 0 -1 ~> [before after back]
== FAILOVER and SHUTDOWN are given up while the replica lags
SHUTDOWN ABORT => -ERR No shutdown in progress.
SHUTDOWN SAVE NOSAVE => -ERR syntax error
SHUTDOWN NOW FORCE ABORT => -ERR syntax error
1: DEBUG SET-DISABLE-DENY-SCRIPTS 1 => +OK
1b: EVAL "while true do redis.call('DEBUG', 'SLEEP', '0.01') end" 1 n &
!sleep 50
INCR n => :1
FAILOVER TIMEOUT 200 => +OK
INCR n => :2
FAILOVER => +OK
0b: INCR n &
!sleep 100
GET n => 2
FAILOVER ABORT => +OK
0b: => :3
0b: SHUTDOWN &
INFO server ~> ...shutdown_in_milliseconds...
0c: SHUTDOWN &
0d: INCR n &
!sleep 100
GET n => 3
SHUTDOWN ABORT => +OK
0b: => -ERR Errors trying to SHUTDOWN...
0c: => -ERR Errors trying to SHUTDOWN...
0d: => :4
1: SCRIPT KILL => +OK
== MIGRATE
1: REPLICAOF NO ONE => +OK
MSET a 1 b 2 c 3 => +OK
1: SET b other => +OK
MIGRATE <ip1> 1 a 0 100 => -IOERR ...
MIGRATE <ip1> 6379 a 0 1000 KEYS b => -ERR When using MIGRATE KEYS option...
MIGRATE <ip1> 6379 a 0 1000 BOGUS => -ERR syntax error
MIGRATE <ip1> 6379 nosuch 0 1000 => +NOKEY
MIGRATE <ip1> 6379 "" 0 1000 KEYS a b nosuch => -ERR Target instance replied with error: BUSYKEY ...
MGET a b => [nil 2]
1: MGET a b => [1 other]
1: CONFIG SET requirepass secret => +OK
SET d 4 => +OK
MIGRATE <ip1> 6379 d 0 1000 AUTH wrong => -ERR Target instance replied with error: WRONGPASS ...
EXPIRE b 1000 => :1
MIGRATE <ip1> 6379 b 0 1000 COPY REPLACE AUTH secret => +OK
MIGRATE <ip1> 6379 c 1 1000 AUTH2 default secret => +OK
MGET b c => [2 nil]
1: MGET b c => [2 nil]
1: TTL b => :1000
1: SELECT 1 => +OK
1: GET c => 3
1: CONFIG SET requirepass "" => +OK
1: REPLICAOF <ip0> 6379 => +OK
== a writable replica cannot apply a write, and copies again
1: CONFIG SET replica-read-only no => +OK
1: SET k string => +OK
MULTI => +OK
SET other 1 => +QUEUED
RPUSH k element => +QUEUED
EXEC => [+OK :1]
1: LRANGE k 0 -1 ~> [element]
== a snapshot in an old format
RPUSH l a 2 => :2
XADD r 1-1 f v => 1-1
XGROUP CREATE r g 0 => +OK
CONFIG SET rdb-write-version 9 => +OK
DEBUG RELOAD => +OK
LRANGE l 0 -1 => [a 2]
XINFO GROUPS r => [[name g consumers :0 pending :0 last-delivered-id 0-0 ...]]
FLUSHALL => +OK
== CONFIG SET takes all or nothing
CONFIG SET maxmemory 1 maxmemory-policy bogus => -ERR CONFIG SET failed...
CONFIG SET maxmemory 1 bind 192.0.2.1 => -ERR CONFIG SET failed...
0b: SET k v => +OK
CONFIG SET port 6390 repl-backlog-size 16kb => +OK
CONFIG SET port 6379 => +OK
CONFIG REWRITE => -ERR The server is running without a config file
CONFIG RESETSTAT => +OK
0c: GET k => v
== rights to indexes and to series
FT.CREATE i PREFIX 1 doc: SCHEMA t TEXT => +OK
HSET doc:1 t secret => :1
FT.DICTADD words word => :1
ACL SETUSER u on nopass +@all ~doc:1* "~doc:\\*" "~doc:[*" ~doc: %W~doc* => +OK
0b: AUTH u any => +OK
0b: FT.SEARCH i * => -NOPERM ...
0b: FT.AGGREGATE i * LOAD * => -NOPERM ...
0b: FT.SPELLCHECK i secre => -NOPERM ...
ACL LOG 1 => [[count :3 reason key context toplevel object i username u ...]]
ACL SETUSER u resetkeys (+ft.search %R~d[a-z]c*) => +OK
0b: FT.SEARCH i * NOCONTENT => [:1 doc:1]
0b: FT.AGGREGATE i * => -NOPERM ...
ACL SETUSER u %R~doc:* => +OK
0b: FT.SPELLCHECK i wort TERMS INCLUDE words => -NOPERM ...
0b: FT.DROPINDEX i DD => -NOPERM ...
0b: FT.CREATE all SCHEMA t TEXT => -NOPERM ...
TS.CREATE doc:s LABELS room a => +OK
TS.CREATE private LABELS room a wall north => +OK
0b: TS.MGET FILTER room=a => [[doc:s [] []]]
0b: TS.QUERYLABELS LABELS => [room]
FT.DROPINDEX i => +OK
EXISTS doc:1 => :1
== search sees a field expire before it is deleted
DEBUG SET-ACTIVE-EXPIRE 0 => +OK
FT.CREATE i SCHEMA g TAG => +OK
HSET d g a other 1 => :2
HPEXPIRE d 1 FIELDS 1 g => [:1]
!sleep 3
FT.SEARCH i -@g:{a} NOCONTENT => [:1 d]
DEBUG SET-ACTIVE-EXPIRE 1 => +OK
== limits of search, and cursors
FT.CREATE i SCHEMA n NUMERIC SORTABLE => +OK
EVAL "for n = 1, 5 do redis.call('HSET', 'k' .. n, 'n', n) end" 0 => nil
FT.CONFIG SET BOGUS 1 => -...Invalid option...
FT.CONFIG SET DEFAULT_DIALECT 5 => -...must be from 1 to 4
FT.CONFIG SET MINPREFIX 1 => +OK
FT.CONFIG SET MAXEXPANSIONS 200 => -...MAXEXPANSIONS is always 1000000...
FT.CONFIG SET ON_TIMEOUT maybe => -...ON_TIMEOUT must be RETURN or FAIL
FT.CONFIG SET ON_TIMEOUT RETURN => +OK
FT.CONFIG HELP * => -...FT.CONFIG needs GET...
CONFIG GET search.enable-partial-results => [search.enable-partial-results yes]
FT.CONFIG SET MAXAGGREGATERESULTS 3 => +OK
FT.AGGREGATE i * LOAD 1 n => -...The aggregation has more than 3 rows...
CONFIG SET search.max-results 100 search.max-indexes 1 search.query-string-bytes 8 => +OK
FT.CREATE second SCHEMA n NUMERIC => -...search.max-indexes...
FT.SEARCH i "@n:[1 10000]" => -...search.query-string-bytes...
FT.AGGREGATE i * SORTBY 2 @n ASC WITHCURSOR COUNT 2 => <cursor>
FT.CURSOR READ i <cursor> COUNT 1 => [[:... [n 3]] :<cursor>]
FT.CURSOR DEL i <cursor> => +OK
FT.CURSOR READ i <cursor> => -...Cursor not found...
FT.AGGREGATE i * LOAD 1 n LIMIT 1 3 WITHCURSOR COUNT 1 => <stream>
DEL k3 => :1
FT.CURSOR READ i <stream> COUNT 5 => [[:2 [n 4] [n 5]] :0]
CONFIG SET maxmemory-request 1mb => +OK
EVAL "redis.call('HSET', 'k1', 'long', ('x'):rep(300000))" 0 => nil
FT.SEARCH i * RETURN 12 long AS a long AS b long AS c long AS d => -OOM ...'maxmemory-request'...
EVAL "return ('x'):rep(2000000)" 0 => -ERR ...not enough memory...'maxmemory-request'...
CONFIG SET maxmemory-request 512mb => +OK
FT.CURSOR BOGUS i 1 => -ERR Unknown argument 'BOGUS'
CONFIG SET search.max-indexes 2 => +OK
FT.CREATE second PREFIX 1 none: SCHEMA n NUMERIC => +OK
FT.SEARCH second * => [:0]
FT.DROPINDEX second => +OK
FT.DROPINDEX i => +OK
== the first sample of a series makes the configured rules
TS.ADD s 1 3 LABELS room a => :1
TS.ADD s 1 4 => :1
TS.ADD s 2000 1 => :2000
TS.MGET FILTER room=a aggregation=MAX => [[s_MAX_10 [] [:0 +7]]]
1: TS.RANGE s_SUM_1000_5 - + ~> [[:0 +7]]
== a client that waits for keys of many shards
0b: BLPOP a b c d e f g h 0 &
INFO clients ~> ...blocked_clients:1...
EVAL "redis.call('RPUSH', KEYS[1], 1) redis.call('RPUSH', KEYS[2], 2)" 2 h c => nil
0b: => [... ...]
DBSIZE => :1
0b: BLMOVE source target LEFT LEFT 0 &
0c: BLMOVE source other LEFT LEFT 0 &
INFO clients ~> ...blocked_clients:2...
LPUSH source 1 2 => :2
0b: => 2
0c: => 1
== what replicas say of themselves
REPLCONF VERSION next => -ERR Unrecognized version format: next
REPLCONF RDB-FILTER-ONLY keys => -ERR Unsupported rdb-filter-only option: keys
REPLCONF RDB-FILTER-ONLY functions => +OK
REPLCONF SET-RDB-CLIENT-ID 99999 => -ERR Unrecognized RDB client id 99999
REPLCONF BOGUS 1 => -ERR Unrecognized REPLCONF option: BOGUS
!bytes 0b "PING\r\nSYNC\r\n"
0b: => +PONG
FAILOVER TO 192.0.2.1 6379 => -ERR FAILOVER target HOST and PORT is not a replica.
== a backlog is given up when no replica returns
CONFIG SET repl-backlog-ttl 1 => +OK
SET k 1 => +OK
1: REPLICAOF <ip0> 1 => +OK
INFO replication ~> ...repl_backlog_active:0...
SET k 2 => +OK
1: REPLICAOF <ip0> 6379 => +OK
1: GET k ~> 2
== a replica of an old release cannot read deadlines of fields
1: REPLICAOF <ip0> 1 => +OK
HSETEX h EX 1000 FIELDS 1 f v => :1
0b: REPLCONF VERSION 7.2.0 => +OK
0b: PSYNC ? -1 => -ERR the hash "h" has fields with deadlines, which this replica cannot read...
DEL h => :1
1: REPLICAOF <ip0> 6379 => +OK
== scripts that were only evaluated make room for later ones
SCRIPT LOAD "return 'loaded'" => <kept>
EVAL "return 'evaluated'" 0 => evaluated
EVAL "return redis.sha1hex(\"return 'evaluated'\")" 0 => <gone>
!repeat 500 EVAL "return <n>" 0
SCRIPT EXISTS <kept> <gone> => [:1 :0]
== rows of the tracking table make room for later ones
CONFIG SET tracking-table-max-keys 1 => +OK
HELLO 3
CLIENT TRACKING on => +OK
MGET a b => [nil nil]
=> >[invalidate [...]]
== a save waits for the first rewrite of the log
CONFIG SET appendonly yes => +OK
0b: BGSAVE SCHEDULE
INFO persistence ~> ...rdb_bgsave_in_progress:0...aof_rewrite_in_progress:0...aof_rewrite_scheduled:0...
MODULE LIST => [...name bf ...]
INFO bf => # bf_...
CONFIG SET latency-monitor-threshold 1 maxmemory 1gb maxmemory-clients 10% => +OK
DEBUG SLEEP 0.01 => +OK
LATENCY HISTORY command => [[:... :1...]]
)transcripts"
