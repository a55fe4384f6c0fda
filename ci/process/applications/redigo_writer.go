// Adds numbers to a set through redigo, in transactions, and prints each one that was acknowledged.
// Usage: redigo_writer KEY ADDRESS [NAME]; with a name, the address is a Sentinel's.
package main

import (
	"fmt"
	"net"
	"os"
	"time"

	"github.com/gomodule/redigo/redis"
)

func dial() (redis.Conn, error) {
	timeout := redis.DialReadTimeout(10 * time.Second)
	conn, err := redis.Dial("tcp", os.Args[2], timeout)
	if err != nil || len(os.Args) == 3 {
		return conn, err
	}
	defer conn.Close()
	primary, err := redis.Strings(conn.Do("SENTINEL", "get-master-addr-by-name", os.Args[3]))
	if err != nil {
		return nil, err
	}
	return redis.Dial("tcp", net.JoinHostPort(primary[0], primary[1]), timeout)
}

func main() {
	for number := 0; ; time.Sleep(50 * time.Millisecond) {
		conn, err := dial()
		for ; err == nil; time.Sleep(10 * time.Millisecond) {
			number++
			conn.Send("MULTI")
			conn.Send("SADD", os.Args[1], number)
			conn.Send("INCR", "transactions")
			if _, err = redis.Ints(conn.Do("EXEC")); err == nil {
				fmt.Println(number)
			} else {
				conn.Close()
			}
		}
		fmt.Fprintln(os.Stderr, err)
	}
}
