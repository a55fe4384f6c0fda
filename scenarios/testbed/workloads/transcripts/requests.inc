R"transcripts(
== MONITOR shows a blocked command once
0m: MONITOR => +OK
0b: BLMOVE from to LEFT LEFT 0 &
0m: => +..."BLMOVE" "from"...
RPUSH from x => :1
0b: => x
0m: => +..."RPUSH" "from" "x"
TS.CREATE series => +OK
0m: => +..."TS.CREATE" "series"
TS.READ series - BLOCK 20 5 => []
0m: => +..."TS.READ" "series"...
ECHO end => end
0m: => +..."ECHO" "end"
== MONITOR shows a command once that runs again with more locks
TS.CREATE raw => +OK
!repeat 4 TS.CREATE sums<n>
!repeat 4 TS.CREATERULE raw sums<n> AGGREGATION sum 10
TS.ADD raw 1 1 => :1
SELECT 1 => +OK
DEBUG SET-ACTIVE-EXPIRE 0 => +OK
SET expired 1 PX 1 => +OK
!sleep 5
0m: MONITOR => +OK
RANDOMKEY => nil
0m: => +..."RANDOMKEY"
SELECT 0 => +OK
0m: => +..."SELECT" "0"
TS.ADD raw 100 1 => :100
0m: => +..."TS.ADD" "raw" "100" "1"
ECHO end => end
0m: => +..."ECHO" "end"
== MONITOR shows the commands of transactions, scripts and pauses once
0m: MONITOR => +OK
MULTI => +OK
0m: => +..."MULTI"
MSET a 1 b 2 => +QUEUED
EXEC => [+OK]
0m: => +..."MSET" "a" "1" "b" "2"
0m: => +..."EXEC"
EVAL "return redis.call('GET', KEYS[1])" 1 a => 1
0m: => +..."EVAL"...
0m: => +...lua] "GET" "a"
CLIENT PAUSE 50 WRITE => +OK
DEL a b => :2
0m: => +..."DEL" "a" "b"
KEYS * => []
0m: => +..."KEYS" "*"
ECHO end => end
0m: => +..."ECHO" "end"
== other clients do not see the writes of a script in the debugger
SET k old EX 1000 => +OK
0d: SCRIPT DEBUG YES => +OK
0d: EVAL "redis.call('SET', 'k', 'new')\nredis.call('INCR', 'n')\nreturn redis.call('GET', 'k')" 0 => [+* Stopped at 1...]
0d: next => [+<redis> SET k new ...Stopped at 2...]
GET k => old
SET n 40 => +OK
0d: redis get k => [+<redis> get k +<reply> "new"]
0d: redis flushall => [...The debugger cannot undo this command...]
0d: redis set created 1 => [+<redis> set created 1 ...]
0d: continue => [...<endsession>]
0d: => new
0d: => closed
MGET k n created => [old 40 nil]
PERSIST k => :1
== the writes of a script in the synchronous debugger stay
0d: SCRIPT DEBUG SYNC => +OK
0d: EVALSHA 0000000000000000000000000000000000000000 0 => -ERR Please use EVAL instead of EVALSHA...
0d: EVAL "return redis.call('INCR', KEYS[1])" 1 n => [+* Stopped at 1...]
0b: MGET n other &
!sleep 10
0d: continue => [...<endsession>]
0d: => :1
0b: => [1 nil]
== a client leaves the debugger
0d: SCRIPT DEBUG YES => +OK
0d: EVAL "redis.call('SET', 'k', 'new')\nreturn 1" 0 => [+* Stopped at 1...]
0d: next => [...Stopped at 2...]
!close 0d
INFO clients ~> ...connected_clients:1\x0d...
GET k => nil
== writes encode the large values that a stalled full sync has not sent
!repeat 8 SETRANGE filler<n> 300000 x
!repeat 6 EVAL "for i = 1, 100 do redis.call('RPUSH', KEYS[1], string.rep('x', 1000)) end" 1 list<n>
SELECT 1 => +OK
EVAL "for i = 1, 100 do redis.call('RPUSH', KEYS[1], string.rep('x', 1000)) end" 1 other => nil
SELECT 0 => +OK
TS.CREATE raw => +OK
TS.CREATE sums ENCODING UNCOMPRESSED CHUNK_SIZE 65536 => +OK
TS.CREATERULE raw sums AGGREGATION sum 10 => +OK
TS.MADD raw 1 1 raw 20 1 => [:1 :20]
0w: BLMOVE source list5 LEFT RIGHT 0 &
INFO clients ~> ...blocked_clients:1...
0r: REPLCONF capa eof => +OK
0r: PSYNC ? -1 => +FULLRESYNC ...
!sleep 100
0b: RPUSH list0 b &
0c: RPUSH list0 c &
0b: => :10...
0c: => :10...
LMOVE list1 list2 LEFT RIGHT => x...
EVAL "return redis.call('RPUSH', KEYS[1], 'a')" 1 list3 => :101
MULTI => +OK
GET filler => +QUEUED
SELECT 99 => +QUEUED
SELECT 1 => +QUEUED
RPUSH other a => +QUEUED
SELECT 0 => +QUEUED
EXEC => [nil -ERR ... +OK :101 +OK]
TS.ADD raw 40 1 => :40
RPUSH source moved => :1
0w: => moved
LLEN list5 => :101
== a write waits for a value that is too large to copy
EVAL "for i = 1, 60 do redis.call('RPUSH', KEYS[1], string.rep('x', 100000)) end" 1 list => nil
0r: REPLCONF capa eof => +OK
0r: PSYNC ? -1 => +FULLRESYNC ...
!sleep 100
0b: RPUSH list a &
!sleep 100
LLEN list => :60
!sleep 5000
!close 0r
0b: => :61
== a blocked command that time alone serves waits for a pause
XADD s 1-1 f v => 1-1
XGROUP CREATE s g 0 => +OK
XREADGROUP GROUP g first STREAMS s > => [[s [[1-1 [f v]]]]]
0b: XREADGROUP GROUP g second BLOCK 0 CLAIM 200 STREAMS s > &
INFO clients ~> ...blocked_clients:1...
CLIENT PAUSE 400 WRITE => +OK
!sleep 300
XPENDING s g => [:1 1-1 1-1 [[first 1]]]
0b: => [[s [[1-1 [f v] ...]]]]
0b: XREADGROUP GROUP g third BLOCK 300 CLAIM 200 STREAMS s > &
INFO clients ~> ...blocked_clients:1...
CLIENT PAUSE 1000 WRITE => +OK
0b: => nil
== blocked commands without a fiber end in every way
0b: CLIENT ID => <b>
0c: CLIENT ID => <c>
0a: BLPOP never 0 &
0b: BLPOP never 0 &
0c: BLPOP never 0 &
INFO clients ~> ...blocked_clients:3...
0d: XREAD BLOCK 0 STREAMS s $ &
0e: BLPOP never 0.2 &
0f: BLPOP taken 0 &
INFO clients ~> ...blocked_clients:6...
0d: PING &
!close 0f
CLIENT UNBLOCK <b> ERROR => :1
0b: => -UNBLOCKED ...
CLIENT KILL ID <c> => :1
0c: => closed
0e: => nil
XADD s 1-1 f v => 1-1
0d: => [[s [[1-1 [f v]]]]]
0d: => +PONG
RPUSH taken x => :1
LLEN taken => :1
REPLICAOF <ip0> 1 => +OK
0a: => -UNBLOCKED ...
REPLICAOF NO ONE => +OK
== a large entry is copied for each reader of a stream
!repeat 40 SETRANGE filler<n> 300000 x
XGROUP CREATE s g $ MKSTREAM => +OK
0a: XREAD BLOCK 0 STREAMS s $ &
0b: XREAD BLOCK 0 STREAMS s $ &
0c: XREAD BLOCK 0 STREAMS s $ &
0d: XREAD BLOCK 0 STREAMS s $ &
0e: XREAD BLOCK 0 STREAMS s $ &
0f: XREAD BLOCK 0 STREAMS s $ &
INFO clients ~> ...blocked_clients:6...
0g: XREADGROUP GROUP g c BLOCK 0 STREAMS s > &
INFO clients ~> ...blocked_clients:7...
EVAL "return redis.call('XADD', KEYS[1], '1-1', 'f', string.rep('x', 700000))" 1 s => 1-1
0a: => [[s [[1-1 [f x...
0b: => [[s [[1-1 [f x...
0c: => [[s [[1-1 [f x...
0d: => [[s [[1-1 [f x...
0e: => [[s [[1-1 [f x...
0f: => [[s [[1-1 [f x...
0g: => [[s [[1-1 [f x...
)transcripts"
