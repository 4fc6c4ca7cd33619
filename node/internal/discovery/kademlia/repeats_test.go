package kademlia

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

type countingValidator struct {
	ValueValidator
	checks int
}

func (v *countingValidator) Validate(key string, value []byte) error {
	v.checks++
	if key != string(value) {
		return errors.New("the value of another key")
	}
	return nil
}

func TestValueIsCheckedOnceForItsKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		counter := new(countingValidator)
		v := &thriftyValidator{ValueValidator: counter}
		if err := errors.Join(v.Validate("ab", []byte("ab")), v.Validate("ab", []byte("ab"))); err != nil || counter.checks != 1 {
			t.Errorf("Validate = %v after %d checks, want one", err, counter.checks)
		}
		if v.Validate("cd", []byte("ab")) == nil || v.Validate("a", []byte("bab")) == nil || v.Validate("a", []byte("bab")) == nil {
			t.Error("an invalid value is accepted")
		}
		time.Sleep(validFor)
		counter.checks = 0
		if v.Validate("ab", []byte("ab")) != nil || counter.checks != 1 {
			t.Error("a value that may have expired is not checked again")
		}
	})
}
