R"transcripts(
== orders that a node must refuse
SET <tag0>k v => +OK
CLUSTER KEYSLOT <tag0>k => :<slot0>
CLUSTER ADDSLOTS <slot1> => -ERR Slot <slot1> is already busy
CLUSTER ADDSLOTS 16384 => -ERR Invalid or out of range slot
CLUSTER DELSLOTS 1 1 => -ERR Slot 1 specified multiple times
CLUSTER DELSLOTSRANGE 2 1 => -ERR start slot number 2 is greater...
CLUSTER DELSLOTSRANGE 1 2 3 => -ERR wrong number of arguments...
CLUSTER FLUSHSLOTS => -ERR DB must be empty...
CLUSTER RESET => -ERR CLUSTER RESET can't be called with master nodes containing keys
CLUSTER REPLICATE <id1> => -ERR To set a master the node must be empty...
5: CLUSTER REPLICATE <id3> => -ERR I can only replicate a master...
CLUSTER FORGET <id0> => -ERR I tried hard but I can't forget myself...
5: CLUSTER FORGET <id0> => -ERR Can't forget my master!
CLUSTER FAILOVER => -ERR You should send CLUSTER FAILOVER to a replica
5: CLUSTER FAILOVER BOGUS => -ERR syntax error
CLUSTER MEET <ip1> port => -ERR Invalid base port specified: port
CLUSTER MEET <ip1> 6379 port => -ERR Invalid bus port specified: port
CLUSTER MEET nowhere 6379 => -ERR Invalid node address specified: nowhere:6379
CLUSTER SET-CONFIG-EPOCH -1 => -ERR Invalid config epoch specified: -1
CLUSTER SET-CONFIG-EPOCH 99 => -ERR The user can assign a config epoch only when...
CLUSTER COUNT-FAILURE-REPORTS nosuch => -ERR Unknown node nosuch
CLUSTER COUNT-FAILURE-REPORTS <id1> => :0
CLUSTER SETSLOT <slot0> NODE <id1> => -ERR Can't assign hashslot <slot0> to a different node while I still hold keys...
CLUSTER SETSLOT <slot0> IMPORTING <id1> => -ERR I'm already the owner of hash slot <slot0>
CLUSTER SETSLOT <slot1> MIGRATING <id2> => -ERR I'm not the owner of hash slot <slot1>
CLUSTER SETSLOT <slot0> MIGRATING nosuch => -ERR I don't know about node nosuch
CLUSTER SETSLOT <slot0> STABLE TIMEOUT => -ERR Missing timeout value
CLUSTER SETSLOT <slot0> STABLE TIMEOUT -1 => -ERR timeout is negative
CLUSTER SETSLOT <slot0> BOGUS => -ERR Invalid CLUSTER SETSLOT action...
CLUSTER GETKEYSINSLOT <slot0> -1 => -ERR Invalid slot or number of keys
CLUSTER MIGRATESLOTS SLOTSRANGE <slot1> <slot1> NODE <id2> => -ERR Slots are not served by this node.
CLUSTER MIGRATESLOTS SLOTSRANGE 1 2 NODE nosuch => -ERR Invalid node name...
CLUSTER MIGRATESLOTS SLOTSRANGE 1 2 NODE <id1> SLOTSRANGE 2 3 NODE <id2> => -ERR Slot ranges in migrations overlap...
CLUSTER CANCELSLOTMIGRATIONS => -ERR No migrations ongoing
CLUSTER CANCELSLOTMIGRATIONS ALL => +OK
CLUSTER CANCELSLOTMIGRATIONS SOME => -ERR syntax error
REPLICAOF <ip1> 6379 => -ERR REPLICAOF not allowed in cluster mode.
FAILOVER => -ERR FAILOVER not allowed in cluster mode.
SWAPDB 0 0 => -ERR SWAPDB is not allowed in cluster mode
CLUSTER SAVECONFIG => +OK
GETDEL <tag0>k => v
== keys of several slots
MGET <tag0>k <tag1>k => -CROSSSLOT ...
WATCH <tag1>k => -MOVED <slot1> <ip1>:6379
SORT <tag0>l BY w* => -ERR BY option of SORT denied in Cluster mode...
EVAL "return redis.call('GET', '<tag1>k')" 0 => -ERR Script attempted to access a non local key...
EVAL "#!lua\nredis.call('GET', KEYS[1]) return redis.call('GET', 'b')" 1 <tag0>k => -ERR Script attempted to access keys that do not hash to the same slot...
EVAL "#!lua\nreturn redis.call('GET', 'b')" 1 <tag0>k => -ERR Script attempted to access keys that do not hash to the same slot...
EVAL "#!lua flags=allow-cross-slot-keys\nredis.call('GET', KEYS[1]) return redis.call('EXISTS', 'b')" 1 <tag0>k => :0
EVAL "#!lua flags=no-cluster\nreturn 1" 0 => -ERR Can not run script on cluster...
MULTI => +OK
SET <tag0>k v => +QUEUED
SET b v => +QUEUED
EXEC => -CROSSSLOT ...
EXISTS <tag0>k => :0
5: GET <tag0>k => -MOVED <slot0> <ip0>:6379
5: READONLY => +OK
5: EXISTS <tag0>never => :0
5: DEL <tag0>k => -MOVED <slot0> <ip0>:6379
== an open slot survives a restart, and is closed again
MSET <tag0>a 1 <tag0>b 2 => +OK
1: CLUSTER SETSLOT <slot0> IMPORTING <id0> => +OK
CLUSTER SETSLOT <slot0> MIGRATING <id1> TIMEOUT 5000 => +OK
MIGRATE <ip1> 6379 <tag0>a 0 1000 => +OK
3: DBSIZE ~> :1
!restart 3
3: INFO replication ~> ...master_link_status:up...
!sleep 500
3: CLUSTER NODES => ...[<slot0>-<-<id0>]...
GET <tag0>a => -ASK <slot0> <ip1>:6379
MGET <tag0>a <tag0>b => -TRYAGAIN ...
1: GET <tag0>a => -MOVED <slot0> <ip0>:6379
1: ASKING => +OK
1: MGET <tag0>a <tag0>b => -TRYAGAIN ...
1: ASKING => +OK
1: GETDEL <tag0>a => 1
1: CLUSTER SETSLOT <slot0> STABLE => +OK
CLUSTER SETSLOT <slot0> STABLE => +OK
DEL <tag0>a <tag0>b => :1
== a slot without an owner
2: CLUSTER DELSLOTS <slot2> => +OK
2: CLUSTER DELSLOTS <slot2> => -ERR Slot <slot2> is already unassigned
2: GET <tag2>k => -CLUSTERDOWN Hash slot not served
2: CLUSTER ADDSLOTS <slot2> => +OK
2: EXISTS <tag2>k ~> :0
== what clients are told of a node's address
1: CONFIG SET cluster-announce-hostname one.example cluster-announce-client-ipv4 192.0.2.1 => +OK
GET <tag1>k ~> -MOVED <slot1> 192.0.2.1:6379
CONFIG SET cluster-preferred-endpoint-type hostname => +OK
GET <tag1>k => -MOVED <slot1> one.example:6379
CLUSTER SLOTS => ...[one.example :6379 <id1> [ip 192.0.2.1]]...
CONFIG SET cluster-preferred-endpoint-type unknown-endpoint => +OK
GET <tag1>k => -MOVED <slot1> :6379
CONFIG SET cluster-preferred-endpoint-type ip => +OK
4: GET <tag1>k ~> -MOVED <slot1> 192.0.2.1:6379
!restart 4
4: CLUSTER NODES => ...<id1> 192.0.2.1:6379@16379,one.example master ...
1: CONFIG SET cluster-announce-hostname "" cluster-announce-client-ipv4 "" => +OK
GET <tag1>k ~> -MOVED <slot1> <ip1>:6379
5: GET <tag1>k ~> -MOVED <slot1> <ip1>:6379
== CLUSTERSCAN and the statistics of slots
2: CONFIG SET cluster-slot-stats-enabled yes => +OK
2: SET <tag2>a 1 => +OK
2: RPUSH <tag2>l 1 => :1
2: CLUSTERSCAN 0 SLOT <slot2> TYPE list => [0 [<tag2>l]]
2: CLUSTERSCAN 0 SLOT <slot2> MATCH *a => [0 [<tag2>a]]
2: CLUSTERSCAN 0 TYPE nosuch => -ERR unknown type name 'nosuch'
2: CLUSTERSCAN 0 COUNT 0 => -ERR syntax error
2: CLUSTERSCAN 0-<tag2>-x => -ERR Invalid cursor
2: CLUSTER SLOT-STATS ORDERBY key-count LIMIT 1 DESC => [[:<slot2> [key-count :2 cpu-usec ...]]]
2: CLUSTER SLOT-STATS ORDERBY network-bytes-in LIMIT 2 => ...[:<slot2> [key-count :2 cpu-usec ...
2: CLUSTER SLOT-STATS ORDERBY network-bytes-out LIMIT 1 => [[:... [key-count :... network-bytes-out :...]]]
2: CLUSTER SLOT-STATS SLOTSRANGE <slot2> <slot2> => [[:<slot2> [key-count :2 cpu-usec ...]]]
2: CLUSTER SLOT-STATS SLOTSRANGE 7 6 => -ERR Start slot number 7 is greater than end slot number 6
2: CLUSTER SLOT-STATS SLOTSRANGE 0 16384 => -ERR Invalid or out of range slot
2: CLUSTER SLOT-STATS ORDERBY key-count ASC DESC => -ERR Multiple filters of the same type are disallowed.
2: CLUSTER SLOT-STATS ORDERBY key-count LIMIT 0 => -ERR Limit has to lie in between 1 and 16384...
2: DEL <tag2>a <tag2>l => :2
== indexes and series of a cluster
FT.CREATE i PREFIX 1 "{" SCHEMA t TEXT g TAG v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2 => +OK
HSET <tag0>d t apple g a v "\x00\x00\x00\x00" => :3
1: HSET <tag1>d t wine g b v "\x00\x00\x80\x3f" => :3
2: HSET <tag2>d t wine g a v "\x00\x00\x80\x40" => :3
1: FT.TAGVALS i g => [a b]
2: FT.INFO i => [...num_docs ...3...]
FT.SEARCH i * NOCONTENT LOCALONLY => [:1 <tag0>d]
FT.HYBRID i SEARCH apple VSIM @v "\x00\x00\x00\x00" KNN 2 K 1 => [+total_results :1 +results [[__key <tag0>d ...]]...]
MULTI => +OK
FT.DROPINDEX i => +QUEUED
EXEC => [-...cannot run in a transaction or script]
FT._PART junk => -...The request is damaged...
1: FT.DROPINDEX i DD => +OK
2: EXISTS <tag2>d => :0
EXISTS <tag0>d => :0
1: EXISTS <tag1>d => :0
== roles in orders about slots
CLUSTER SETSLOT <slot0> MIGRATING <id3> => -ERR Target node is not a master
CLUSTER BOGUS => -ERR unknown subcommand...
CLUSTER MEET 192.0.2.9 6379 => +OK
CLUSTER NODES => ... 192.0.2.9:6379@16379 handshake ...
CLUSTER LINKS => [[direction ... send-buffer-allocated :... send-buffer-used :...]...]
5: CLUSTER COUNTKEYSINSLOT <slot0> => :0
CLUSTER SLOT-STATS ORDERBY bogus => -ERR Unrecognized sort metric for ORDERBY.
CLUSTER SLOT-STATS ORDERBY key-count BOGUS => -ERR syntax error
5: READONLY => +OK
5: EVAL "return redis.call('SET', KEYS[1], 1)" 1 <tag0>k => -READONLY ...
5: EVAL_RO "return redis.call('GET', '<tag1>k')" 0 => -ERR Script attempted to access a non local key...
== names and IPv6 addresses for clients survive a restart
1: CONFIG SET cluster-announce-human-nodename one cluster-announce-client-ipv6 2001:db8::1 flight-recorder-size 1mb => +OK
!sleep 3000
4: CLUSTER SAVECONFIG => +OK
!restart 4
4: GET <tag1>k ~> -MOVED <slot1> <ip1>:6379
1: CONFIG SET cluster-announce-human-nodename "" cluster-announce-client-ipv6 "" => +OK
)transcripts"
