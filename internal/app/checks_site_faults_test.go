package app_test

var siteFaults = []fault{}
