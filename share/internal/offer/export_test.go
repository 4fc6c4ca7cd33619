package offer

// These names are for the tests in package offer_test, which use whole peers.

type Opening = codeCheck

var Check = authenticateReceiver
