package nodetest

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"runtime/debug"
	"sync"
	"testing"
	"time"
)

const (
	// callMax is the timeout of the context passed to each method. callWait is the time within which the
	// method must return.
	callMax  = 500 * time.Millisecond
	callWait = 10 * time.Second
)

// CheckClosed calls each exported method of v with zero values. v must already be closed. Methods that return
// or yield an error must return one that matches want. Other methods must not panic or hang. The argument
// except lists the names of methods to skip.
func CheckClosed(t *testing.T, v any, want error, except ...string) {
	t.Helper()
	callAllMethods(t, v, except, func(err error) string {
		if !errors.Is(err, want) {
			return fmt.Sprintf("error %v, want %v", err, want)
		}
		return ""
	})
}

// CheckZero calls all exported methods of v concurrently with zero values. None may panic, or hang after its
// context has ended. It skips the methods named in except.
func CheckZero(t *testing.T, v any, except ...string) {
	t.Helper()
	callAllMethods(t, v, except, func(error) string { return "" })
}

func callAllMethods(t *testing.T, v any, except []string, judge func(error) string) {
	t.Helper()
	skipped := map[string]bool{}
	for _, name := range except {
		skipped[name] = true
	}
	value := reflect.ValueOf(v)
	var calls sync.WaitGroup
	for i := range value.NumMethod() {
		name := value.Type().Method(i).Name
		if skipped[name] {
			delete(skipped, name)
			continue
		}
		fault := make(chan string, 1)
		go func() { fault <- callMethod(t.Context(), value.Method(i), judge) }()
		calls.Go(func() {
			select {
			case s := <-fault:
				if s != "" {
					t.Errorf("%T.%s: %s", v, name, s)
				}
			case <-time.After(callWait):
				t.Errorf("%T.%s: still at work after %s", v, name, callWait)
			}
		})
	}
	calls.Wait()
	for name := range skipped {
		t.Errorf("%T has no method %s to be left out", v, name)
	}
}

var (
	errorType   = reflect.TypeFor[error]()
	contextType = reflect.TypeFor[context.Context]()
)

// callMethod calls a method and returns a description of its fault, or "".
func callMethod(ctx context.Context, method reflect.Value, judge func(error) string) (fault string) {
	defer func() {
		if r := recover(); r != nil {
			fault = fmt.Sprintf("panic: %v\n%s", r, debug.Stack())
		}
	}()
	ctx, cancel := context.WithTimeout(ctx, callMax)
	defer cancel()
	var args []reflect.Value
	for i := range method.Type().NumIn() {
		in := method.Type().In(i)
		switch {
		case method.Type().IsVariadic() && i == method.Type().NumIn()-1:
		case in == contextType:
			args = append(args, reflect.ValueOf(ctx))
		default:
			args = append(args, reflect.Zero(in))
		}
	}
	for _, out := range method.Call(args) {
		switch {
		case out.Type() == errorType:
			err, _ := out.Interface().(error)
			return judge(err)
		case out.Kind() == reflect.Func && out.Type().CanSeq2() && out.Type().In(0).In(1) == errorType:
			for _, last := range out.Seq2() {
				err, _ := last.Interface().(error)
				return judge(err)
			}
			return judge(nil)
		case out.Kind() == reflect.Func && out.Type().CanSeq():
			for range out.Seq() {
				break
			}
		}
	}
	return ""
}
