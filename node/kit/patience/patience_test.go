package patience

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestWaitsLastAsLongAsTheyShould(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		called := make(chan time.Time, 1)
		AfterFunc(3*time.Second, func() { called <- time.Now() })
		if took := (<-called).Sub(begun); took != Factor*3*time.Second {
			t.Errorf("AfterFunc(3 s) calls after %s", took)
		}
		begun = time.Now()
		ctx, cancel := WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if _, ok := ctx.Deadline(); !ok {
			t.Error("the context has no deadline")
		}
		<-ctx.Done()
		if took := time.Since(begun); took != Factor*5*time.Second {
			t.Errorf("WithTimeout(5 s) ends after %s", took)
		}
	})
}

func TestTheContextTellsWhyItEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type key struct{}
		parent, cancelParent := context.WithCancel(context.WithValue(t.Context(), key{}, "kept"))
		defer cancelParent()
		check := func(what string, ctx context.Context, want error) {
			t.Helper()
			child, cancel := context.WithCancel(ctx)
			defer cancel()
			if err := ctx.Err(); err != nil {
				t.Errorf("%s: Err() = %v before the end", what, err)
			}
			<-child.Done()
			<-ctx.Done()
			for _, c := range []context.Context{ctx, child} {
				if err, cause := c.Err(), context.Cause(c); !errors.Is(err, want) || !errors.Is(cause, want) {
					t.Errorf("%s: Err() = %v, Cause() = %v, want %v", what, err, cause, want)
				}
			}
			if ctx.Value(key{}) != "kept" {
				t.Errorf("%s: the value of the parent is lost", what)
			}
		}
		late, cancel := WithTimeout(parent, time.Second)
		defer cancel()
		check("time is over", late, context.DeadlineExceeded)
		ended, cancel := WithTimeout(parent, time.Second)
		time.AfterFunc(time.Millisecond, cancel)
		check("canceled", ended, context.Canceled)
		short, cancelShort := context.WithTimeout(parent, time.Millisecond)
		defer cancelShort()
		within, cancel := WithTimeout(short, time.Second)
		defer cancel()
		check("the parent's time is over", within, context.DeadlineExceeded)
		of, cancel := WithTimeout(parent, time.Second)
		defer cancel()
		time.AfterFunc(time.Millisecond, cancelParent)
		check("the parent is canceled", of, context.Canceled)
	})
}
