R"transcripts(
== a write that gets its locks without a lease waits for a new one
SET k 0 ~> +OK
0d: SCRIPT DEBUG SYNC => +OK
0d: EVAL "return 1" 0 => [+* Stopped at 1...]
0b: EVAL "return redis.call('INCR', KEYS[1])" 1 k &
!sleep 10
!isolate 0
!sleep 4000
!rejoin 0
!sleep 1000
0d: continue => [+<endsession>]
0b: => :1
== a transaction that gets its locks without a lease waits for a new one
SET k 0 ~> +OK
0d: SCRIPT DEBUG SYNC => +OK
0d: EVAL "return 1" 0 => [+* Stopped at 1...]
0b: MULTI => +OK
0b: INCR k => +QUEUED
0b: EXEC &
!sleep 10
!isolate 0
!sleep 4000
!rejoin 0
!sleep 1000
0d: continue => [+<endsession>]
0b: => [:1]
== a write that gets its locks without a lease never runs if none comes
SET k 0 ~> +OK
0d: SCRIPT DEBUG SYNC => +OK
0d: EVAL "return 1" 0 => [+* Stopped at 1...]
0b: EVAL "return redis.call('INCR', KEYS[1])" 1 k &
!sleep 10
!isolate 0
!sleep 4000
0d: continue => [+<endsession>]
0b: => closed
!rejoin 0
CLUSTER INFO ~> cluster_state:ok...
INCR k => :1
)transcripts"
