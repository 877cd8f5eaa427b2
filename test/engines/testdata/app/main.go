// The program that containers of the tests run. It prints its arguments and its secret, and says its arguments to all who ask by HTTP.
//
//	app ARGUMENT…   run until the end
//	app true        end at once; with false and exit, it fails
//	app after TIME ARGUMENT…   do any of this later
//	app cat         print the input, until it ends
//	app describe    print the user, the directory and $GREETING, and fail
//	app devour      use more and more memory, up to 256 MiB
//	app dump N      print N megabytes of long lines and binary data, and their checksum to the standard error
//	app flood       print until the output is blocked, and then the number of bytes to the standard error
//	app chatter     print a numbered line every 10 ms, and one of 39 KB after every 100
//	app converse    repeat each line of the input, until it is "exit"
//	app visit FILE  append the hostname to a file, print the file, and run until the end
//	app get URL     ask another one, and print what it says
//	app ask NAME    go on asking, and print what fails
//	app poll URL…   ask all the time, each time the first one that answers, and print when nobody does
//	app serve           answer with $VERSION and the hostname: at TCP ports 8080 and 8081, and UDP port 8080
//	app send TARGET…    ask each target, such as udp/web:8080, again and again, and print each outcome
//	app request TARGET  ask such a target once, and print the outcome
//	app lookup NAME     print the IPv4 addresses of a name
//
// If the file /signals/stall exists, the next container that starts removes it, and never answers by HTTP.
package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

func main() {
	verbs := map[string]func(){"describe": describe, "converse": converse, "devour": devour, "flood": flood, "chatter": chatter}
	if run := verbs[strings.Join(os.Args[1:], " ")]; run != nil {
		run()
	}
	if len(os.Args) == 3 {
		if run := map[string]func(string){"request": requestOnce, "lookup": lookup, "dump": dump}[os.Args[1]]; run != nil {
			run(os.Args[2])
			return
		}
	}
	if len(os.Args) == 2 && os.Args[1] == "serve" {
		serve(os.Getenv("VERSION"))
		return
	}
	if len(os.Args) > 2 && os.Args[1] == "send" {
		send(os.Args[2:])
		return
	}
	if len(os.Args) == 3 && os.Args[1] == "visit" {
		visit(os.Args[2])
		return
	}
	if len(os.Args) == 2 && os.Args[1] == "cat" {
		if _, err := io.Copy(os.Stdout, os.Stdin); err != nil {
			fmt.Println(err)
			os.Exit(1)
		}
		return
	}
	if len(os.Args) == 3 && os.Args[1] == "get" {
		if err := get(os.Args[2]); err != nil {
			fmt.Println(err)
			os.Exit(1)
		}
		return
	}
	if len(os.Args) == 3 && os.Args[1] == "ask" {
		ask(os.Args[2])
	}
	if len(os.Args) > 2 && os.Args[1] == "after" {
		d, err := time.ParseDuration(os.Args[2])
		if err != nil {
			fmt.Println(err)
			os.Exit(1)
		}
		time.Sleep(d)
		os.Args = append(os.Args[:1], os.Args[3:]...)
	}
	if len(os.Args) > 2 && os.Args[1] == "poll" {
		poll(os.Args[2:])
		return
	}
	says := strings.Join(os.Args[1:], " ")
	secret, err := os.ReadFile("/run/secrets/key")
	fmt.Println(says, string(secret), err)
	if code, ends := map[string]int{"exit": 3, "true": 0, "false": 1}[strings.Join(os.Args[1:], "")]; ends {
		os.Exit(code)
	}
	go func() {
		if os.Remove("/signals/stall") == nil {
			return
		}
		fmt.Println(http.ListenAndServe(":8080", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, says) })))
	}()
	end := make(chan os.Signal, 1)
	signal.Notify(end, syscall.SIGTERM)
	<-end
}

// ask looks the name up again for each request, as clients do that keep no connection.
func ask(name string) {
	http.DefaultTransport.(*http.Transport).DisableKeepAlives = true //nolint:errcheck // it is one
	for {
		addrs, err := net.LookupHost(name)
		if err == nil {
			err = get("http://" + addrs[0] + ":8080")
		}
		if err != nil {
			fmt.Print("failed: ", err, ", one of ", addrs)
		}
		fmt.Println()
		time.Sleep(20 * time.Millisecond)
	}
}

func poll(urls []string) {
	end := make(chan os.Signal, 1)
	signal.Notify(end, syscall.SIGTERM)
	c := http.Client{Timeout: time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	for answers := 0; ; time.Sleep(20 * time.Millisecond) {
		var errs []error
		for _, url := range urls {
			r, err := c.Get(url)
			if err == nil {
				_, err = io.Copy(io.Discard, r.Body)
				r.Body.Close() //nolint:errcheck // all of it was read
			}
			if err == nil {
				answers++
				break
			}
			errs = append(errs, err)
		}
		if len(errs) == len(urls) {
			fmt.Println("nobody answers:", errors.Join(errs...))
		}
		select {
		case <-end:
			fmt.Println(answers, "answers")
			return
		default:
		}
	}
}

func get(url string) error {
	c := http.Client{Timeout: 5 * time.Second}
	r, err := c.Get(url)
	if err != nil {
		return err
	}
	_, err = io.Copy(os.Stdout, r.Body)
	return errors.Join(err, r.Body.Close())
}
