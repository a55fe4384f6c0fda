R"transcripts(
== strings and keys
SET k v IFEQ v => nil
SET k abc => +OK
SET k def IFEQ abc GET => abc
SET k ghi IFEQ abc => nil
SET k v NX IFEQ def => -ERR syntax error
SET k v EX 1 PX 1 => -ERR syntax error
SET k v EX 0 => -ERR invalid expire time in 'set' command
SET k v EX 9223372036854775807 => -ERR invalid expire time in 'set' command
SUBSTR k 1 -1 => ef
GETEX k PERSIST EX 1 => -ERR syntax error
EXPIREAT k 4102444800 NX XX => -ERR NX and XX, GT or LT options at the same time are not ...
EXPIREAT k 4102444800 GT LT => -ERR GT and LT options at the same time are not compatible
EXPIRE k 9223372036854775807 => -ERR invalid expire time in 'expire' command
EXPIREAT k 4102444800 NX => :1
EXPIREAT k 4102444801 LT => :0
EXPIRETIME k => :4102444800
APPEND k x => :4
PEXPIRETIME k => :4102444800000
MSETEX 2 a 1 b => -ERR ...
MSETEX 2 a ohmytext b mynewtext EXAT 4102444800 BOGUS => -ERR syntax error
MSETEX 2 a ohmytext b mynewtext EXAT 4102444800 => :1
EXPIRETIME b => :4102444800
LCS a b => mytext
LCS a b LEN => :6
LCS a b IDX => [matches [[[:4 :7] [:5 :8]] [[:2 :3] [:0 :1]]] len :6]
LCS a b IDX MINMATCHLEN 4 WITHMATCHLEN => [matches [[[:4 :7] [:5 :8] :4]] len :6]
LCS a b IDX LEN => -ERR If you want both the length and indexes, please just ...
LCS a b BOGUS => -ERR syntax error
RPUSH l x => :1
LCS a l => -ERR The specified keys must contain string values
SET l v GET => -WRONGTYPE ...
SCAN 0 TYPE list COUNT 1000 => [0 [l]]
SCAN 0 MATCH [k-k] TYPE STRING COUNT 1000 => [0 [k]]
SCAN 0 TYPE nosuch => -ERR unknown type name 'nosuch'
SCAN 0 NOVALUES => -ERR NOVALUES option can only be used in HSCAN
SCAN 0 NOSCORES => -ERR NOSCORES option can only be used in ZSCAN
SCAN 0 BOGUS 1 => -ERR syntax error
KEYS [^abk] => [l]
DUMP l => <dump>
RESTORE twin 0 <dump> IDLETIME -1 => -ERR Invalid IDLETIME value, must be >= 0
RESTORE twin 0 <dump> FREQ 256 => -ERR Invalid FREQ value, must be >= 0 and <= 255
RESTORE twin 0 <dump> BOGUS => -ERR syntax error
RESTORE twin -1 <dump> => -ERR Invalid TTL value, must be >= 0
RESTORE twin 0 nodump => -ERR DUMP payload version or checksum are wrong
RESTORE twin 0 <dump> IDLETIME 100 => +OK
RESTORE twin 4102444800000 <dump> FREQ 9 ABSTTL REPLACE => +OK
EXPIRETIME twin => :4102444800
RESTORE twin 1 <dump> ABSTTL REPLACE => +OK
EXISTS twin => :0
FLUSHDB BOGUS => -ERR syntax error
FLUSHDB ASYNC => +OK
RANDOMKEY => nil
SET only 1 => +OK
RANDOMKEY => only
INCRBYFLOAT only 1e3 => 1001
SETRANGE "key with\x00\tbytes" 3 "\xff\r\n" => :6
GET "key with\x00\tbytes" => \x00\x00\x00\xff\x0d\x0a
== a key longer than any cell of the entry pool
EVAL "return redis.call('SET', string.rep('k', 70000), 'v')" 0 => +OK
EVAL "return redis.call('RENAME', string.rep('k', 70000), 'short')" 0 => +OK
GET short => v
== bitmaps
SETRANGE b 0 "The quick brown fox jumps over the lazy dog, twice: quick brown fox" => :67
BITCOUNT b => :254
BITCOUNT b 1 -2 => :247
BITCOUNT b 5 300 BIT => :138
BITCOUNT b 5 300 WORD => -ERR syntax error
BITPOS b 2 => -ERR The bit argument must be 1 or 0.
SET ones "\xff\xff" => +OK
BITPOS ones 0 => :16
BITPOS ones 0 0 1 => :-1
BITOP BOGUS d b => -ERR syntax error
BITFIELD f OVERFLOW SAT SET u8 0 300 INCRBY u8 0 1 SET i8 8 -200 OVERFLOW FAIL INCRBY i8 8 -1 OVERFLOW WRAP INCRBY i8 8 -1 => [:0 :255 :0 nil :127]
BITFIELD f OVERFLOW SAT SET u8 16 -1 => [:0]
BITFIELD f OVERFLOW BOGUS => -ERR Invalid OVERFLOW type specified
BITFIELD f GET u64 0 => -ERR Invalid bitfield type. Use something like i16 u8. Note ...
BITFIELD_RO f SET u8 0 1 => -ERR BITFIELD_RO only supports the GET subcommand
BITFIELD_RO f GET u8 0 GET i8 #1 => [:255 :127]
== lists and SORT
RPUSH l 3 1 2 1 5 1 => :6
LPOS l 1 COUNT 0 => [:1 :3 :5]
LPOS l 1 RANK -1 COUNT 2 MAXLEN 4 => [:5 :3]
LPOS l 1 RANK 0 => -ERR RANK can't be zero: use 1 to start from the first ...
LPOS l 1 BOGUS 1 => -ERR syntax error
LMOVE l m UP DOWN => -ERR syntax error
LMPOP 0 l LEFT => -ERR numkeys should be greater than 0
LMPOP 3 l LEFT => -ERR syntax error
LMPOP 1 l LEFT BOGUS 1 => -ERR syntax error
BLPOP l -1 => -ERR timeout is negative
BLPOP l soon => -ERR timeout is not a float or out of range
BLPOP l 1e30 => -ERR timeout is out of range
SORT l BY nosort DESC LIMIT 1 2 => [5 1]
MSET w1 c w2 b w3 a w5 d => +OK
SORT l BY w* => -ERR One or more scores can't be converted into double
SORT l BY w* ALPHA GET # GET w* => [3 a 2 b 1 c 1 c 1 c 5 d]
SORT l BY w* ALPHA DESC LIMIT 0 3 STORE sorted => :3
LRANGE sorted 0 -1 => [5 1 1]
SADD s 5 3 2 => :3
SORT s BY w* ALPHA STORE sorted => :3
LRANGE sorted 0 -1 => [3 2 5]
EVAL "return redis.call('SORT', KEYS[1], 'BY', 'nosort')" 1 s => [2 3 5]
ZADD z 1 5 2 3 3 2 => :3
SORT z BY nosort DESC LIMIT 0 2 => [2 3]
SORT nosuch STORE sorted => :0
EXISTS sorted => :0
== hashes
HSET h a 1 b 2 c 3 => :3
HEXPIREAT h 4102444800 FIELDS 2 a nosuch => [:1 :-2]
HEXPIRETIME h FIELDS 3 a b nosuch => [:4102444800 :-1 :-2]
HTTL h FIELDS 2 a b => [:2... :-1]
HEXPIRE h soon FIELDS 1 a => -ERR value is not an integer or out of range
HEXPIRE h 9223372036854775807 FIELDS 1 a => -ERR invalid expire time in 'hexpire' command
HSETEX h KEEPTTL FIELDS 1 a 9 => :1
HPEXPIRETIME h FIELDS 1 a => [:4102444800000]
HSCAN h 0 MATCH a => [0 [a 9]]
HSCAN h 0 MATCH b NOVALUES => [0 [b]]
HSCAN h 0 NOSCORES => -ERR NOSCORES option can only be used in ZSCAN
HSCAN h 0 COUNT 0 => -ERR syntax error
HEXPIREAT h 1 FIELDS 2 b c => [:2 :2]
HRANDFIELD h => a
HRANDFIELD h 5 WITHVALUES => [a 9]
HRANDFIELD h -2 WITHVALUES => [a 9 a 9]
HRANDFIELD h -9223372036854775807 WITHVALUES => -ERR value is out of range
HEXPIREAT h 1 FIELDS 1 a => [:2]
EXISTS h => :0
HSET p f v => :1
HSCAN p 0 => [0 [f v]]
HRANDFIELD p => f
== sets
SADD s 1 2 3 => :3
SSCAN s 0 MATCH 2 => [0 [2]]
SSCAN nosuch 0 => [0 []]
SINTERCARD 2 s s LIMIT 2 => :2
SINTERCARD 2 s s LIMIT -1 => -ERR LIMIT can't be negative
SINTERCARD 2 s s BOGUS 1 => -ERR syntax error
SINTERCARD 3 s s => -ERR Number of keys can't be greater than number of args
SRANDMEMBER nosuch => nil
SRANDMEMBER nosuch 2 => []
SADD one x => :1
SRANDMEMBER one => x
EVAL "for i = 1, 300 do redis.call('SADD', KEYS[1], 'm' .. i) end" 1 big => nil
EVAL_RO "local seen, n = {}, 0 for _, m in ipairs(redis.call('SRANDMEMBER', KEYS[1], 9)) do if not seen[m] then seen[m] = true n = n + redis.call('SISMEMBER', KEYS[1], m) end end return n" 1 big => :9
== sorted sets
ZADD z 1 a 2 b 3 c inf d => :4
ZADD z NX XX 1 a => -ERR XX and NX options at the same time are not compatible
ZADD z INCR 1 a 1 b => -ERR INCR option supports a single increment-element pair
ZRANK z c WITHSCORE => [:2 3]
ZREVRANK z c WITHSCORE => [:1 3]
ZSCORE z d => inf
ZSCAN z 0 MATCH b COUNT 100 => [0 [b 2]]
ZSCAN z 0 MATCH d NOSCORES COUNT 100 => [0 [d]]
ZSCAN nosuch 0 => [0 []]
ZRANGE z 0 -1 LIMIT 0 1 => -ERR syntax error, LIMIT is only supported in combination ...
ZRANGE z - + BYLEX WITHSCORES => -ERR syntax error, WITHSCORES not supported in combination ...
ZRANGE z +inf -inf BYSCORE REV LIMIT 1 2 => [c b]
ZINTERCARD 2 z z LIMIT 3 => :3
ZINTERCARD 2 z z LIMIT -1 => -ERR LIMIT can't be negative
ZUNION 0 z => -ERR at least 1 input key is needed for 'zunion' command
ZMPOP 1 z MIDDLE => -ERR syntax error
ZADD one 1.5 x => :1
ZRANDMEMBER one 3 WITHSCORES => [x 1.5]
ZRANDMEMBER one -2 => [x x]
ZRANDMEMBER one -9223372036854775807 WITHSCORES => -ERR value is out of range
== a sorted set whose tree grows by two levels and shrinks
EVAL "for i = 0, 39 do local a = {} for j = 1, 100 do a[2 * j - 1] = (i * 100 + j) * 7 % 4001 a[2 * j] = 'm' .. i * 100 + j end redis.call('ZADD', KEYS[1], unpack(a)) end" 1 z => nil
ZRANK z m1234 => :635
COPY z twin => :1
ZREMRANGEBYSCORE z 100 3900 => :3801
ZRANGE z 98 99 WITHSCORES => [m2872 99 m2272 3901]
ZREVRANK twin m3999 => :13
UNLINK twin => :1
ZCARD z => :199
== places
GEOADD g 13.361389 38.115556 west 15.087269 37.502669 east => :2
GEOADD g XX NX 1 1 x => -ERR syntax error
GEODIST g west east km => 166.2742
GEODIST g west east yd => -ERR unsupported unit provided. please use M, KM, FT, MI
GEOHASH g west nosuch => [sqc8b49rny0 nil]
GEORADIUS g 15 37 200 km WITHDIST STORE d => -ERR STORE option in GEORADIUS is not compatible with ...
GEOSEARCH g FROMMEMBER west BYBOX 400 400 km DESC WITHHASH => [[east :3479447370796909] [west :3479099956230698]]
== HyperLogLogs
PFADD p a b c => :1
APPEND p junk => :31
PFCOUNT p => -INVALIDOBJ Corrupted HLL object detected
PFMERGE q p => -INVALIDOBJ Corrupted HLL object detected
EVAL "for i = 0, 9 do local a = {} for j = 1, 500 do a[j] = i * 500 + j end redis.call('PFADD', KEYS[1], unpack(a)) end" 1 big => nil
PFCOUNT big => :4985
== streams
XADD r 1-1 f a => 1-1
XADD r 1-* f b => 1-2
XADD r 0000000000000000000000000003-1 f c => 3-1
XADD r 4-1 g d h e => 4-1
XADD r MAXLEN 1 MINID 1 5-1 f x => -ERR syntax error, MAXLEN and MINID options at the same ...
XADD r LIMIT 5 5-1 f x => -ERR syntax error, LIMIT cannot be used without specifying ...
XADD r MAXLEN 5 LIMIT 5 5-1 f x => -ERR syntax error, LIMIT cannot be used without the special ...
XADD r MAXLEN ~ 5 LIMIT -1 5-1 f x => -ERR The LIMIT argument must be >= 0.
XTRIM r LIMIT 0 => -ERR syntax error, XTRIM must be called with a trimming ...
XRANGE r (18446744073709551615-18446744073709551615 + => -ERR invalid start ID for the interval
XRANGE r - (0-0 => -ERR invalid end ID for the interval
XREAD STREAMS r + => [[r [[4-1 [g d h e]]]]]
XREAD STREAMS nosuch + => nil
XREAD STREAMS r > => -ERR The > ID can be specified only when calling XREADGROUP ...
XREAD NOACK STREAMS r 0 => -ERR The NOACK option is only supported by XREADGROUP. You ...
XREAD COUNT 1 COUNT 1 => -ERR syntax error
XREADGROUP COUNT 1 COUNT 1 STREAMS r 0 => -ERR Missing GROUP option for XREADGROUP
XGROUP CREATE r g 0 ENTRIESREAD -2 => -ERR value for ENTRIESREAD must be positive or -1
XGROUP CREATE r g 0 => +OK
XREADGROUP GROUP g c STREAMS r $ => -ERR The $ ID is meaningless in the context of XREADGROUP: ...
XREADGROUP GROUP g c STREAMS r + => -ERR The + ID is meaningless in the context of XREADGROUP: ...
XREADGROUP GROUP g c COUNT 3 STREAMS r > => [[r [[1-1 [f a]] [1-2 [f b]] [3-1 [f c]]]]]
XGROUP CREATECONSUMER r g idle => :1
XCLAIM r g d 0 1-2 TIME 1000 RETRYCOUNT 7 JUSTID => [1-2]
XCLAIM r g d 0 1-2 BOGUS => -ERR Unrecognized XCLAIM option 'BOGUS'
XAUTOCLAIM r g d 0 0 BOGUS => -ERR syntax error
XPENDING r g => [:3 1-1 3-1 [[c 2] [d 1]]]
XPENDING r g IDLE 1000000000 - + 10 => [[1-2 d :... :7]]
XPENDING r g - + 10 c => [[1-1 c :... :1] [3-1 c :... :1]]
XPENDING r g - + 10 nosuch => []
XPENDING r g IDLE 5 - + => -ERR syntax error
XINFO GROUPS r => [[name g consumers :3 pending :3 last-delivered-id 3-1 entries-read :3 lag :1]]
XINFO CONSUMERS r g => [[name c pending :2 ...] [name d pending :1 ...] [name idle pending :0 ... inactive :-1]]
XINFO CONSUMERS r nosuch => -NOGROUP No such consumer group 'nosuch' for key name 'r'
COPY r twin => :1
XDEL r 3-1 => :1
XAUTOCLAIM r g d 0 3 JUSTID => [0-0 [] [3-1]]
XACK r g 1-1 9-9 => :1
XPENDING r g => [:1 1-2 1-2 [[d 1]]]
XPENDING twin g - + 10 d => [[1-2 d :... :7]]
XGROUP SETID twin g 1-1 => +OK
XINFO GROUPS twin => [[name g consumers :3 pending :3 last-delivered-id 1-1 entries-read nil lag :3]]
XGROUP SETID r g $ => +OK
XSETID r 9-9 ENTRIESADDED -1 => -ERR entries_added must be positive
XSETID r 9-9 BOGUS 1 => -ERR syntax error
XSETID r 18446744073709551615-18446744073709551615 ENTRIESADDED 20 MAXDELETEDID 8-8 => +OK
XADD r * f x => -ERR The stream has exhausted the last possible ID, unable ...
XINFO GROUPS r => [[name g consumers :3 pending :1 last-delivered-id 4-1 entries-read nil lag nil]]
EVAL "for i = 1, 700 do redis.call('XADD', KEYS[1], i .. '-1', 'f', i) end redis.call('XGROUP', 'CREATE', KEYS[1], 'g', 0) return #redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', KEYS[1], '>')[1][2]" 1 big => :700
UNLINK big => :1
== JSON: filters and odd names
JSON.SET j $ '{"a":[{"n":1,"t":true,"s":"x","l":[1,2]},{"n":2.5,"t":false,"s":"y","l":[3]},{"n":4,"s":"z","l":[]}],"k":{"s":"y","t":true,"d":2.5},"o":{"a/b":1,"\u00e9":2,"q\"":3}}' => +OK
JSON.GET j '$.a[?(@.n<2.5)].s' => ["x"]
JSON.GET j '$.a[?(@.n>=2.5)].s' => ["y","z"]
JSON.GET j '$.a[?(@.t==true)].s' => ["x"]
JSON.GET j "$.a[?(@.s=='y')].n" => [2.5]
JSON.GET j '$.a[?((@.n==1||@.n==4)&&@.s!="x")].s' => ["z"]
JSON.GET j '$.a[?(@["s"]=="z")].n' => [4]
JSON.GET j '$.a[?(@.l[0]==3)].s' => ["y"]
JSON.GET j '$.a[?(2==@.l[-1])].s' => ["x"]
JSON.GET j '$.a[?(@.l[?(@==2)])].s' => ["x"]
JSON.GET j '$.a[?(@.s==$.k.s)].n' => [2.5]
JSON.GET j '$.a[?(@.t==$.k.t)].n' => [1]
JSON.GET j '$.a[?(@.n==$["k"]["d"])].s' => ["y"]
JSON.GET j '$.a[*][?(@.n>1)].s' => ["y","z"]
JSON.GET j '$.a[?(@.n<)]' => -SYNTAXERR Invalid number
JSON.GET j '$.o["\u00e9"]' => [2]
JSON.GET j '$.o["q\""]' => [3]
JSON.GET j '$.o["a/b"]' => [1]
JSON.GET j .nosuch => -NONEXISTENT JSON path does not exist
JSON.GET j .a[7] => -OUTOFBOUNDARIES Array index is out of bounds
JSON.STRAPPEND j $..s '"\n\t"' => [:3 :3 :3 :3]
JSON.GET j $.k.s => ["y\n\t"]
JSON.ARRINDEX j .a '{"l":[],"s":"z\n\t","n":4.0}' => :2
JSON.ARRAPPEND j $.a[0].l 5 {bad => -SYNTAXERR Failed to parse JSON string due to syntax error
JSON.ARRPOP j .a[2].l => nil
JSON.CLEAR j $.k.d => :1
JSON.NUMINCRBY j $.a[1].n -2.499 => [0.00099999999999988987]
JSON.NUMMULTBY j $.a[2].n 250.0 => [1000]
JSON.RESP j .a[1].t => +false
JSON.OBJKEYS j .a => -WRONGTYPE ...
JSON.SET j $.k.new '{"unused1":1,"unused2":' => -SYNTAXERR Failed to parse JSON string due to syntax error
JSON.MERGE j $.k {bad => -SYNTAXERR Failed to parse JSON string due to syntax error
JSON.MSET j $.k.m 1 j $.k.m2 -0 => +OK
JSON.GET j $.k $.a[0].l => {"$.k":[{"s":"y\n\t","t":true,"d":0.0,"m":1,"m2":0}],"$.a[0].l":[[1,2]]}
== JSON: documents whose parts lie apart
EVAL "local a, o = {}, {} for i = 1, 1500 do a[i] = i * 1000 o[i] = '\"member' .. i .. '\":' .. i end return redis.call('JSON.SET', KEYS[1], '$', '{\"a\":[' .. table.concat(a, ',') .. '],\"small\":[],\"o\":{' .. table.concat(o, ',') .. ',\"member7\":[7]},\"s\":\"' .. string.rep('s', 9000) .. '\"}')" 1 j => +OK
JSON.GET j $.o.member1400 $.o.member7 $.o.nosuch $.a[1400] => {"$.o.member1400":[1400],"$.o.member7":[[7]],"$.o.nosuch":[],"$.a[1400]":[1401000]}
JSON.GET j $.o.member900 => [900]
COPY j twin => :1
EVAL "for i = 1, 600 do redis.call('JSON.ARRINSERT', KEYS[1], '$.a', 700, '\"inserted' .. i .. '\"') redis.call('JSON.ARRAPPEND', KEYS[1], '$.small', '\"appended' .. i .. '\"') end" 1 j => nil
JSON.GET j $.a[699,700,1299,1300] $.small[0,599] => {"$.a[699,700,1299,1300]":[700000,"inserted600","inserted1",701000],"$.small[0,599]":["appended1","appended600"]}
JSON.ARRTRIM j $.a 690 701 => [:12]
JSON.GET j $.a[9:] => [700000,"inserted600","inserted599"]
EVAL "for i = 2, 1499 do redis.call('JSON.DEL', KEYS[1], '$.o.member' .. i) end" 1 j => nil
JSON.GET j $.o => [{"member1":1,"member1500":1500}]
JSON.STRAPPEND j $.s '"t"' => [:9001]
JSON.OBJLEN twin $.o => [:1500]
JSON.STRLEN twin $.s => [:9000]
JSON.GET twin $.a[700] => [701000]
== Bloom filters
BF.RESERVE b 0.001 10 EXPANSION 4 => +OK
BF.RESERVE x rate 10 => -ERR bad error rate
BF.RESERVE x 0.01 0 => -ERR (capacity should be larger than 0)
BF.RESERVE x 0.01 10 EXPANSION 0 => -ERR bad expansion
BF.INSERT x BOGUS ITEMS a => -ERR unknown argument received
BF.INSERT x NONSCALING VALIDATESCALETO 1000 ITEMS a => -ERR cannot use NONSCALING and VALIDATESCALETO options ...
BF.INSERT x VALIDATESCALETO 900000000000 ITEMS a => -ERR provided VALIDATESCALETO causes bloom object to exceed ...
BF.INSERT x VALIDATESCALETO 1000 ITEMS a => [:1]
BF.MADD b 1 2 3 4 5 6 7 8 9 10 11 12 1 => [:1 :1 :1 :1 :1 :1 :1 :1 :1 :1 :1 :1 :0]
BF.CARD b => :12
BF.INFO b FILTERS => :2
BF.INFO b CAPACITY => :50
BF.INFO b EXPANSION => :4
BF.INFO b BOGUS => -ERR invalid information value
BF.INFO b => [+Capacity :50 +Size :... +Number of filters :2 +Number of items inserted :12 ...]
BF.MEXISTS b 1 12 13 => [:1 :1 :0]
BF.RESERVE full 0.001 2 NONSCALING => +OK
BF.MADD full a b c => [:1 :1 -ERR non scaling filter is full]
BF.DEBUG b => [size:12 bytes:...capacity:10 size:10 ... bytes:...capacity:40 size:2 ...]
BF.SCANDUMP b x => -Second argument must be numeric
BF.SCANDUMP b 0 => <header>
BF.LOADCHUNK y 1 junk => -ERR received bad data
UNLINK b => :1
== cuckoo filters
CF.RESERVE c 1 => -Capacity must be in the range [2 * BUCKETSIZE, 1073741824]
CF.RESERVE c 100 BUCKETSIZE 0 => -BUCKETSIZE: value must be in the range [1, 255]
CF.RESERVE c 4 BUCKETSIZE 2 EXPANSION 0 => +OK
CF.INSERT c ITEMS a a a a a => [:1 :1 :-1 :-1 :-1]
CF.ADD c a => -Filter is full
CF.DEL c b => :0
CF.DEL c a => :1
CF.EXISTS c a => :1
CF.INFO c => [+Size :60 +Number of buckets :2 +Number of filters :1 +Number of items inserted :1 +Number of items deleted :1 +Bucket size :2 +Expansion rate :0 +Max iterations :20]
CF.LOADCHUNK c 1 junk => -ERR item exists
CF.LOADCHUNK d 1 junk => -Invalid header
CF.SCANDUMP c -1 => -Invalid position
CF.DEBUG c => bktsize:2 buckets:2 items:1 deletes:1 filters:1 ...
CF.SCANDUMP c 0 => <header>
CF.SCANDUMP c 1 => <buckets>
CF.SCANDUMP c 5 => [:0 nil]
CF.LOADCHUNK d 1 <header> => +OK
CF.LOADCHUNK d 9 <buckets> => -Couldn't load chunk!
CF.LOADCHUNK d 5 <buckets> => +OK
CF.MEXISTS d a b => [:1 :0]
== count-min sketches, top-k lists and t-digests
CMS.INITBYPROB m 2 0.1 => -CMS: invalid overestimation value
CMS.INITBYDIM m 100 3 => +OK
CMS.INCRBY m a 3 b 4 => [:3 :4]
CMS.MERGE m 1 m WEIGHTS 1 2 => -CMS: wrong number of keys/weights
CMS.MERGE m 1 m WEIGHTS 2 => +OK
CMS.INFO m => [+width :100 +depth :3 +count :14]
TOPK.RESERVE t 0 => -TopK: invalid k
TOPK.RESERVE t 2 50 3 2 => -TopK: invalid decay value. must be '<= 1' & '> 0'
TOPK.RESERVE t 2 50 3 0.9 => +OK
TOPK.INCRBY t a 5 b 3 c 9 => [nil nil b]
TOPK.INCRBY t a 1000000 => -TopK: increment must be an integer greater or equal to 0 ...
TOPK.LIST t WITHCOUNT => [c :9 a :5]
TOPK.LIST t BOGUS => -WITHCOUNT keyword expected
TOPK.QUERY t a b => [:1 :0]
TOPK.COUNT t c nosuch => [:9 :0]
TOPK.INFO t => [+k :2 +width :50 +depth :3 +decay 0.9]
TOPK.RESERVE wide 500 5000 7 0.9 => +OK
UNLINK wide => :1
TDIGEST.CREATE d COMPRESSION x => -ERR T-Digest: error parsing compression parameter
TDIGEST.CREATE d COMPRESSION 0 => -ERR T-Digest: compression parameter needs to be a positive ...
TDIGEST.CREATE d BOGUS 5 => -ERR T-Digest: wrong keyword
TDIGEST.CREATE d COMPRESSION 20 => +OK
TDIGEST.ADD d x => -ERR T-Digest: error parsing val parameter
TDIGEST.ADD d inf => -ERR T-Digest: val parameter needs to be a finite number
EVAL "local a = {} for i = 1, 1000 do a[i] = i end return redis.call('TDIGEST.ADD', KEYS[1], unpack(a))" 1 d => +OK
TDIGEST.QUANTILE d 0 0.5 1 => [1 500.5 1000]
TDIGEST.QUANTILE d 2 => -ERR T-Digest: quantile should be in [0,1]
TDIGEST.CDF d 0 1.5 500 1001 => [0 0.001 0.4995 1]
TDIGEST.MERGE e 0 d => -ERR T-Digest: numkeys needs to be a positive integer
TDIGEST.MERGE e 1 d BOGUS => -ERR T-Digest: wrong keyword
TDIGEST.MERGE t 1 d => -WRONGTYPE ...
TDIGEST.INFO d => [+Compression :20 ... +Observations :1000 ...]
== paths of JSON that are written in rare ways, or wrong
JSON.SET j $ '{"a/b": 1, "t~": 2, "list": [1, 2], "o": [{"s": "x\ty", "n": 1}, {"s": "\u00e9", "n": 2}]}' => +OK
JSON.GET j "$.o[?(@.s == \"x\\ty\")].n" => [1]
JSON.GET j "$.o[?(@.s == \"\\u00e9\")].n" => [2]
JSON.GET j "$.o[?(@.n > 1].n" => -SYNTAXERR Invalid JSON path
JSON.GET j "$.o[?@.n]" => -SYNTAXERR Invalid JSON path
JSON.GET j "$.list[0" => -SYNTAXERR Invalid JSON path
JSON.GET j "$.list[0:1" => -SYNTAXERR Invalid JSON path
JSON.GET j "$.o[?(@.n > x)]" => -SYNTAXERR Invalid number
JSON.GET j "$.list[0,9]" => [1]
JSON.GET j "$.list[0:2:1" => -SYNTAXERR Invalid JSON path
JSON.GET j "$.list[?(@[0 > 1)]" => -SYNTAXERR Invalid JSON path
JSON.GET j "$.o[?(@['n' == 1)]" => -SYNTAXERR Invalid JSON path
JSON.GET j "$.o[?(@[n] == 1)]" => -SYNTAXERR Invalid JSON path
JSON.SET names $ '{"a\tb": 1, "\u00e9": 2, "\ud83d\ude00": 3}' => +OK
JSON.GET names "$['a\\tb']" => [1]
JSON.GET names "$['\\u00e9']" => [2]
JSON.GET names "$['\\ud83d\\ude00']" => [3]
JSON.SET j $.new "{" => -SYNTAXERR Failed to parse JSON string...
JSON.SET twice $ '{"a": 1, "a": 2}' => +OK
JSON.GET twice => {"a":2}
JSON.MSET j $.a.b.c 1 twice $.a 3 => -NONEXISTENT JSON path does not exist
JSON.GET twice => {"a":2}
JSON.DEBUG FIELDS j => :12
JSON.DEBUG DEPTH j => :3
== a HyperLogLog with a register at its greatest value
EVAL "return redis.call('SET', KEYS[1], 'HYLL' .. string.rep(string.char(0), 11) .. string.char(128, 51) .. string.rep(string.char(0), 12287))" 1 rare => +OK
PFCOUNT rare => :1
== the clock, and what a key costs
TIME => [17... ...]
LASTSAVE => :17...
MEMORY USAGE nosuch => nil
SET k v => +OK
MEMORY USAGE k SAMPLES -1 => -ERR syntax error
MEMORY USAGE k SAMPLES 5 => :...
OBJECT ENCODING k => embstr
SADD s 1 => :1
OBJECT ENCODING s => intset
)transcripts"
