package app_test

var peopleFaults = []fault{}
