R"transcripts(
== definitions of indexes that are refused
FT.CREATE i ON LIST SCHEMA t TEXT => -ERR ...ON must be one of HASH, JSON...
FT.CREATE i BOGUS SCHEMA t TEXT => -ERR ...Unknown argument...
FT.CREATE i PREFIX 3 a => -ERR ...PREFIX needs a count and that many arguments
FT.CREATE i SCORE -1 SCHEMA t TEXT => -ERR ...SCORE must be finite and not negative
FT.CREATE i TEMPORARY 10 SCHEMA t TEXT => -ERR ...TEMPORARY and PAYLOAD_FIELD are not supported
FT.CREATE i LANGUAGE klingon SCHEMA t TEXT => -ERR ...Invalid language...
FT.CREATE i SCHEMA t AS => -ERR ...Missing argument for AS
FT.CREATE i SCHEMA t TEXT WEIGHT -1 => -ERR ...WEIGHT must be from 0 to...
FT.CREATE i SCHEMA t TAG SEPARATOR ab => -ERR ...SEPARATOR must be one character
FT.CREATE i SCHEMA v VECTOR FLAT 2 DIM 2 => -ERR ...A vector field needs TYPE, DIM and DISTANCE_METRIC
FT.CREATE i SCHEMA v VECTOR FLAT 2 DIM 0 => -ERR ...DIM must be an integer from 1 to...
FT.CREATE i SCHEMA v VECTOR FLAT 2 BOGUS 1 => -ERR ...Unknown argument...
FT.CREATE i SCHEMA v VECTOR HNSW 2 EPSILON -1 => -ERR ...EPSILON must not be negative
FT.CREATE i SCHEMA v VECTOR FLAT 8 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 COMPRESSION SQ4 => -ERR ...COMPRESSION SQ4 needs TYPE INT8 or UINT8
FT.CREATE i ON JSON SCHEMA $[ AS t TEXT => -ERR ...Invalid JSONPath...
FT.CREATE i SCHEMA t TEXT PHONETIC dm:en => -ERR PHONETIC is not supported...
FT._LIST => []
FT.CREATE i SCHEMA t TEXT => +OK
FT.CREATE i SCHEMA u TEXT => -Index already exists
FT.ALTER i SCHEMA DROP u TEXT => -ERR ...FT.ALTER needs SCHEMA ADD and a field
FT.ALTER i SCHEMA ADD t TAG => -ERR Duplicate field in schema - t
FT.SYNUPDATE i group "" => -ERR ...A synonym and its group have 1 to...
FT.DROPINDEX i BOGUS => -ERR ...Unknown argument...
FT.ALIASADD other i => +OK
FT.SEARCH other * => [:0]
FT.ALIASDEL i => -Alias does not exist
FT.ALIASDEL other => +OK
FT.SEARCH other * => -ERR Unknown index name...
FT._LIST => [i]
== words in several languages
FT.CREATE i PREFIX 1 d: LANGUAGE german LANGUAGE_FIELD tongue STOPWORDS 1 und MINSTEMSIZE 3 SCORE 0.5 NOHL SCHEMA t TEXT g TAG SEPARATOR ; => +OK
FT.CREATE plain PREFIX 1 d: NOSTOPWORDS NOSTEM PUNCTUATION "- " SCHEMA t TEXT => +OK
HSET d:1 t "Katzen und \xc3\x84pfel" g "a,b;c" => :2
HSET d:2 t "the running cats.dogs" tongue english => :2
HSET d:3 t "\xe6\x9d\xb1\xe4\xba\xac\xe9\x83\xbd \xce\x91\xce\x98\xce\x97\xce\x9d\xce\x91" => :1
FT.SEARCH i katze NOCONTENT => [:1 d:1]
FT.SEARCH i "\xc3\xa4pfel" NOCONTENT VERBATIM => [:1 d:1]
FT.SEARCH i "\xce\xb1\xce\xb8\xce\xb7\xce\xbd\xce\xb1" NOCONTENT => [:1 d:3]
FT.SEARCH i "\xe6\x9d\xb1\xe4\xba\xac\xe9\x83\xbd" NOCONTENT => [:1 d:3]
FT.SEARCH i "\xe4\xba\xac" NOCONTENT => [:1 d:3]
FT.SEARCH i runs NOCONTENT LANGUAGE english EXPANDER SBSTEM => [:1 d:2]
FT.SEARCH i und NOCONTENT => [:0]
FT.SEARCH i the NOCONTENT NOSTOPWORDS WITHCOUNT => [:1 d:2]
FT.SEARCH i "@g:{a\\,b}" NOCONTENT => [:1 d:1]
FT.SEARCH i "@g:{$tag}" NOCONTENT PARAMS 2 tag c => [:1 d:1]
FT.SEARCH i "w'$pattern'" NOCONTENT PARAMS 2 pattern r?nn*g => [:1 d:2]
FT.SEARCH i katzen NOCONTENT WITHSCORES SCORER DOCSCORE => [:1 d:1 0.5]
FT.SYNUPDATE i pets tiere "cats dogs" => +OK
FT.SEARCH plain runs NOCONTENT => [:0]
FT.SEARCH plain und NOCONTENT => [:1 d:1]
FT.SEARCH plain dogs NOCONTENT => [:0]
FT.TAGVALS i g => [a,b c]
FT.TAGVALS i t => -ERR ...Not a tag field
== dialect 1, letter case and emoji
FT.CREATE i PREFIX 1 d: SCHEMA t TEXT u TEXT g TAG SORTABLE n NUMERIC => +OK
HSET d:1 t "red cat" g "Stra\xc3\x9fe" n 1 => :3
HSET d:2 t red u "cat \xf0\x9f\x8d\x95" g STRASSE n 2 => :4
HSET d:3 t dog g other n 3 => :3
FT.SEARCH i "@t:red cat" COUNT => [:2]
FT.SEARCH i "@t:red cat" NOCONTENT DIALECT 1 => [:1 d:1]
FT.SEARCH i "@t:'cat red'" NOCONTENT DIALECT 1 => [:1 d:1]
FT.SEARCH i "-red cat" NOCONTENT DIALECT 1 => [:1 d:3]
FT.SEARCH i "@n>2" NOCONTENT DIALECT 1 => [:1 d:3]
FT.SEARCH i "" => [:0]
FT.SEARCH i "\xf0\x9f\x8d\x95" NOCONTENT => [:1 d:2]
FT.AGGREGATE i * GROUPBY 1 @g REDUCE COUNT 0 AS c SORTBY 2 @c DESC MAX 1 => [:2 [g strasse c 2]]
FT.AGGREGATE i * SORTBY 1 @n MAX 1 LIMIT 1 2 => [:3 [n 2] [n 3]]
FT.AGGREGATE i * GROUPBY 0 REDUCE COLLECT 10 FIELDS 1 @n SORTBY 2 @n DESC LIMIT 0 2 AS c => [:1 [c [[n 3] [n 2]]]]
FT.ALIASADD other i => +OK
FT._ALIASLIST => ...other...
== several vectors in a document
FT.CREATE i ON JSON SCHEMA $.v[*] AS v VECTOR SVS-VAMANA 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2 => +OK
JSON.SET a $ '{"v":[[90],[1],[2]]}' => +OK
JSON.SET b $ '{"v":[[5],"[60]"]}' => +OK
FT.SEARCH i "*=>[KNN 2 @v $q AS d]" PARAMS 2 q "\x00" RETURN 1 d => [:2 a [d 1] b [d 25]]
FT.SEARCH i "@v:[VECTOR_RANGE 9 $q]" PARAMS 2 q "\x3a" NOCONTENT => [:1 b]
JSON.DEL a $.v[1:] => :2
FT.SEARCH i "*=>[KNN 1 @v $q]" PARAMS 2 q "\x00" NOCONTENT => [:1 b]
== queries that are refused
FT.CREATE i SCHEMA t TEXT g TAG n NUMERIC v VECTOR HNSW 8 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2 INITIAL_CAP 10 => +OK
FT.CREATE wordless SCHEMA g TAG => +OK
FT.SEARCH wordless word => -ERR ...The index has no TEXT field in which to search for words
FT.SEARCH i * BOGUS => -ERR ...Unknown argument...
FT.SEARCH i * LIMIT 0 2000000 => -ERR ...LIMIT exceeds maximum of 1000000...
FT.SEARCH i * PARAMS 4 a 1 a 2 => -ERR ...Duplicate parameter...
FT.SEARCH i * EXPANDER BOGUS => -ERR ...EXPANDER must be DEFAULT, SBSTEM or SYNONYM
FT.SEARCH i * SCORER BOGUS => -ERR ...SCORER must be...
FT.SEARCH i * INFIELDS 1 n => -ERR ...Unknown TEXT field...
FT.SEARCH i * SORTBY v => -ERR ...SORTBY takes a distance, but no VECTOR field
FT.SEARCH i "@t|n:word" => -ERR ...Unknown TEXT field...
FT.SEARCH i "@t:[1 2]" => -Syntax error...expected words for a TEXT field...
FT.SEARCH i "@n:{a}" => -Syntax error...expected '[' for a NUMERIC field...
FT.SEARCH i "@n:[$low 2]" => -ERR ...No such parameter...
FT.SEARCH i "ismissing(@g)" => -ERR ...ismissing needs a field that is defined with INDEXMISSING
FT.SEARCH i "@g:{\"\"}" => -ERR ...An empty tag needs a field that is defined with INDEXEMPTY
FT.SEARCH i "%%word%" => -Syntax error at offset 7: expected '%'
FT.SEARCH i "word=>{$phonetic: true}" => -ERR ...$phonetic is not supported...
FT.SEARCH i "@g:{a}=>{$weight: 2}" => -ERR ...$weight needs a clause with words...
FT.SPELLCHECK i word SLOP 1 => -ERR ...FT.SPELLCHECK has no SLOP...
FT.SEARCH i "*=>[KNN many @v $q]" PARAMS 2 q "\x00\x00\x00\x00" => -Syntax error...must be a count...
FT.SEARCH i "*=>[KNN 20000 @v $q]" PARAMS 2 q "\x00\x00\x00\x00" => -ERR ...search.max-vector-knn...
FT.SEARCH i "*=>[KNN 1 @v $q]" PARAMS 2 q "\x00\x00\xc0\x7f" => -ERR ...The query vector has an element that is...
FT.SEARCH i "*=>[KNN 1 @v $q]" PARAMS 2 q x => -ERR ...blob size (1) does not match index's expected size (4).
FT.SEARCH i "*=>[KNN 1 @v $q AS n]" PARAMS 2 q "\x00\x00\x00\x00" => -ERR ...already exists in schema
FT.SEARCH i "*=>[KNN 1 @v $q BOGUS 1]" PARAMS 2 q "\x00\x00\x00\x00" => -Syntax error...unknown option...
FT.AGGREGATE i * BOGUS => -ERR ...Unknown argument...
FT.AGGREGATE i * GROUPBY 0 REDUCE BOGUS 0 => -ERR No such reducer 'BOGUS'
FT.AGGREGATE i * GROUPBY 0 REDUCE QUANTILE 2 @n 2 => -ERR ...The quantile must be from 0 to 1
FT.SPELLCHECK i word BOGUS => -ERR ...Unknown argument...
FT.HYBRID i SEARCH word VSIM @n "\x00\x00\x00\x00" => -ERR ...VSIM needs a VECTOR field...
FT.HYBRID i SEARCH word VSIM @v "\x00\x00\x00\x00" RANGE 2 EPSILON 1 => -ERR ...RANGE needs RADIUS
FT.HYBRID i SEARCH word VSIM @v "\x00\x00\x00\x00" RANGE 2 RADIUS -1 => -ERR ...RADIUS must be finite and not negative
FT.HYBRID i SEARCH word VSIM @v "\x00\x00\x00\x00" KNN 2 BOGUS 1 => -ERR ...Unknown argument...
FT.HYBRID i SEARCH word VSIM @v "\x00\x00\x00\x00" POLICY BOGUS => -ERR ...POLICY must be ADHOC or BATCHES
FT.HYBRID i SEARCH word VSIM @v "\x00\x00\x00\x00" COMBINE RRF 2 BOGUS 1 => -ERR ...Unknown argument...
FT.SUGADD s word -1 => -ERR ...The score must be finite and not negative
FT.SUGADD s word 1 BOGUS => -ERR ...Unknown argument...
FT.SUGGET s word BOGUS => -ERR ...Unknown argument...
== documents, also those that an index cannot read
FT.CREATE i ON JSON SCHEMA $.t AS t TEXT $.g AS g TAG $.n AS n NUMERIC $.v AS v VECTOR HNSW 8 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2 EPSILON 0.1 => +OK
JSON.SET a $ '{"t": "red apple pie", "g": true, "n": 1, "v": [0]}' => +OK
JSON.SET b $ '{"t": "green apple", "g": 7, "n": 2, "v": [1]}' => +OK
JSON.SET c $ '{"t": "red wine", "g": "x", "n": 3, "v": [4]}' => +OK
JSON.SET bad $ '{"t": "apple", "n": "three"}' => +OK
JSON.SET short $ '{"t": "apple", "v": [1, "x"]}' => +OK
FT.SEARCH i apple NOCONTENT SORTBY n => [:2 a b]
FT.SEARCH i "@g:{true|7}" NOCONTENT SORTBY n DESC => [:2 b a]
FT.SEARCH i red INKEYS 3 b c nosuch NOCONTENT => [:1 c]
FT.SEARCH i "*=>[KNN 1 @v $q]" INKEYS 2 b c NOCONTENT PARAMS 2 q "\x00\x00\x00\x00" => [:1 b]
FT.SEARCH i apple FILTER n 2 3 NOCONTENT ALLSHARDS CONSISTENT => [:1 b]
FT.SEARCH i -red RETURN 2 n n => [:1 b [n 2]]
FT.SEARCH i wine SUMMARIZE FIELDS 1 t SEPARATOR ! RETURN 1 t => [:1 c [t red wine!]]
FT.SEARCH i "red=>[KNN 1 @v $q EF_RUNTIME 5 HYBRID_POLICY ADHOC_BF AS d]" RETURN 1 d PARAMS 2 q "\x00\x00\x40\x40" => [:1 c [d 1]]
FT.SEARCH i "apple=>[KNN 1 @v $q HYBRID_POLICY BATCHES BATCH_SIZE 2 AS d]" RETURN 1 d PARAMS 2 q "\x00\x00\x40\x40" => [:1 b [d 4]]
FT.SEARCH i "@v:[VECTOR_RANGE 1 $q]=>{$epsilon: 0.5}" NOCONTENT SORTBY n PARAMS 2 q "\x00\x00\x00\x00" => [:2 a b]
FT.HYBRID i SEARCH wine YIELD_SCORE_AS words VSIM @v "\x00\x00\x80\x40" KNN 4 K 1 EF_RUNTIME 5 FILTER "@n:[1 3]" POLICY ADHOC BATCH_SIZE 2 COMBINE RRF 2 WINDOW 1 => [+total_results :1 +results [[__key c __score 0.0327868852459 words ...]]...]
FT.HYBRID i SEARCH pie VSIM @v "\x00\x00\x00\x00" RANGE 4 RADIUS 0.5 EPSILON 1 => [+total_results :1 +results [[__key a __score 0.0327868852459]]...]
JSON.SET bad $.n 4 => +OK
FT.SEARCH i apple NOCONTENT SORTBY n => [:3 a b bad]
== a text index whose best matches are found without scoring all
FT.CREATE i SCHEMA t TEXT => +OK
EVAL "for n = 1, 5000 do redis.call('HSET', 'd' .. n, 't', 'common filler words here' .. (n % 1700 == 0 and ' rare' or '')) end" 0 => nil
HSET d4000 t "common common rare rare" => :0
FT.SEARCH i common|rare NOCONTENT WITHOUTCOUNT LIMIT 0 1 => [:... d4000]
FT.SEARCH i common NOCONTENT LIMIT 0 1 => [:5000 d4000]
FT.SEARCH i "\"common filler\" (rare|here)" NOCONTENT LIMIT 0 0 => [:4999]
== SWAPDB and FLUSHDB take indexes along
FT.CREATE i SCHEMA n NUMERIC => +OK
HSET k n 1 => :1
SWAPDB 0 1 => +OK
FT._LIST => []
SWAPDB 1 0 => +OK
FT.SEARCH i * NOCONTENT => [:1 k]
FLUSHDB => +OK
FT._LIST => []
)transcripts"
