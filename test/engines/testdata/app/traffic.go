package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"math/rand/v2"
	"net"
	"os"
	"os/signal"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

func serve(version string) {
	hostname, err := os.Hostname()
	check(err)
	answer := []byte(version + "@" + hostname + "\n")
	for _, port := range []string{":8080", ":8081"} {
		l, err := net.Listen("tcp", port)
		check(err)
		go func() {
			for {
				c, err := l.Accept()
				check(err)
				c.Write(answer)
				c.Close()
			}
		}()
	}
	udp, err := net.ListenPacket("udp", ":8080")
	check(err)
	go func() {
		for {
			_, from, err := udp.ReadFrom(make([]byte, 16))
			check(err)
			udp.WriteTo(answer, from)
		}
	}()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	<-ctx.Done()
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// send prints "TARGET ANSWER" or "TARGET lost: REASON" for each request. It ends by itself, in case its test does not end it.
func send(targets []string) {
	const most = time.Hour
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()

	// The load balancer takes a datagram from a port that it has seen in the last five minutes for part of the same connection. It sends it
	// to the same task, even if that has exited. The kernel chooses ports at random, so it would repeat some.
	const firstPort, ports = 10000, 20000
	var sent atomic.Int64

	// TCP and UDP share one round robin. With equal pauses, two targets would take turns, and each would always reach the same task.
	pause := func() time.Duration { return 100*time.Millisecond + rand.N(200*time.Millisecond) }

	var all sync.WaitGroup
	for _, target := range targets {
		all.Go(func() {
			for end := time.Now().Add(most); ctx.Err() == nil && time.Now().Before(end); time.Sleep(pause()) {
				answer, err := request(target, firstPort+int(sent.Add(1)%ports))
				if err != nil {
					answer = fmt.Sprintln("lost:", err)
				}
				fmt.Print(target, " ", answer)
			}
		})
	}
	all.Wait()
}

// request looks the name up, and makes a new connection. A datagram comes from udpPort, unless that is 0.
func request(target string, udpPort int) (string, error) {
	const patience = 5 * time.Second
	network, address, _ := strings.Cut(target, "/")
	dialer := net.Dialer{Timeout: patience}
	if network == "udp" {
		dialer.LocalAddr = &net.UDPAddr{Port: udpPort}
	}

	c, err := dialer.Dial(network+"4", address)
	if err != nil {
		return "", err
	}
	defer c.Close()
	if err := c.SetDeadline(time.Now().Add(patience)); err != nil {
		return "", err
	}
	if network == "udp" {
		if _, err := c.Write([]byte("?")); err != nil {
			return "", err
		}
	}
	return bufio.NewReader(c).ReadString('\n')
}

func requestOnce(target string) {
	answer, err := request(target, 0)
	if err != nil {
		answer = fmt.Sprintln("lost:", err)
	}
	fmt.Print(answer)
}

// lookup prints nothing for a name that does not resolve.
func lookup(name string) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	addresses, _ := net.DefaultResolver.LookupIP(ctx, "ip4", name+".")
	for _, address := range addresses {
		fmt.Println(address)
	}
}
