R"transcripts(
== writes of time series
TS.CREATE s BOGUS => -ERR TSDB: unknown argument "BOGUS"
TS.CREATE s IGNORE 5 -1 => -ERR ...Couldn't parse IGNORE
TS.CREATE s DUPLICATE_POLICY LAST IGNORE 5 0.5 LABELS room a => +OK
TS.ADD s 10 1 => :10
TS.ADD s 12 1.25 => :10
TS.ADD s 14 2 => :14
TS.ADD s 30 2 => :30
TS.ALTER s IGNORE 0 0 => +OK
TS.ADD s 31 2 => :31
TS.RANGE s - + => [[:10 +1] [:14 +2] [:30 +2] [:31 +2]]
SET k v => +OK
TS.ADD k 1 1 => -ERR TSDB: the key is not a TSDB key
TS.MADD k 1 1 s 40 4 => [-... :40]
TS.INCRBY k 1 => -WRONGTYPE ...
GET k => v
TS.ADD huge 1 1.5e308 => :1
TS.ADD huge 2 1.5e308 => :2
TS.RANGE huge - + AGGREGATION avg 10 => [[:0 +1.5e+308]]
== rules of time series
TS.CREATE raw RETENTION 100 => +OK
TS.CREATE sums LABELS kind sum => +OK
TS.CREATE other => +OK
TS.CREATERULE raw raw AGGREGATION sum 10 => -ERR ...the source key and destination key should be different
TS.CREATERULE raw sums AGGREGATION sum 10 => +OK
TS.CREATERULE sums other AGGREGATION sum 100 => -ERR ...the source key already has a source rule
TS.CREATERULE other raw AGGREGATION sum 100 => -ERR ...the destination key already has a dst rule
TS.MADD raw 1 1 raw 2 2 raw 1001 4 => [:1 :2 :1001]
TS.DEL raw 0 5 => -ERR ...buckets beyond the series retention period is not possible
TS.MGET FILTER kind=sum => [[sums [] [:0 +3]]]
TS.MGET LATEST FILTER kind=sum => [[sums [] [:1000 +4]]]
== queries of time series
TS.CREATE a LABELS room one floor 1 => +OK
TS.CREATE b LABELS room two => +OK
TS.MADD a 13 1 a 18 2 a 27 4 => [:13 :18 :27]
TS.RANGE a 13 30 ALIGN start AGGREGATION sum 10 => [[:13 +3] [:23 +4]]
TS.RANGE a 10 27 ALIGN end AGGREGATION sum 10 => [[:7 +1] [:17 +2] [:27 +4]]
TS.RANGE a - + ALIGN start AGGREGATION sum 10 => -ERR ...start alignment can only be used with explicit start timestamp
TS.RANGE a - + ALIGN end AGGREGATION sum 10 => -ERR ...end alignment can only be used with explicit end timestamp
TS.MRANGE - + BOGUS FILTER room=one => -ERR TSDB: unknown argument "BOGUS"
TS.QUERYLABELS LABELS => [floor room]
TS.QUERYLABELS LABELS FILTER room=two => [room]
TS.QUERYLABELS LABELS BOGUS => -ERR ...unknown argument, expected FILTER
TS.QUERYLABELS LABELS FILTER => -ERR ...FILTER given with no filter expressions
TS.QUERYLABELS BOGUS => -ERR ...unknown subtype, must be one of LABELS|VALUES
TS.ADD a 9000000000000 1 => :9000000000000
TS.RANGE a - + AGGREGATION sum 1 EMPTY => -ERR TSDB: EMPTY would fill more than 10000000 values...
== a series of many chunks takes late samples, and loses its middle
TS.CREATE s CHUNK_SIZE 128 => +OK
EVAL "for n = 1, 6000 do redis.call('TS.ADD', 's', 10 * n, n * n % 1009 / 7) end" 1 s => nil
EVAL "for n = 1, 1500 do redis.call('TS.ADD', 's', 20000 + 2 * n + 1, n * n % 1013 / 7) end" 1 s => nil
TS.RANGE s - + AGGREGATION count 100000 => [[:0 +7500]]
TS.DEL s 11 59989 => :7497
TS.RANGE s - + AGGREGATION count 100000 => [[:0 +3]]
UNLINK s => :1
TIMESERIES.REFRESHCLUSTER => +OK
)transcripts"
