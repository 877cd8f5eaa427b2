// Package convert translates between the objects of the store and the JSON types of Docker's Engine API.
//
// An update starts from the stored object and changes only what the client's JSON, in its version, can express. For that, what the client
// sends is compared with what it would send if it returned the object untouched, and only the differences are applied. Whatever is lost on
// the way through JSON is missing on both sides, so it stays.
//
// Showing an object never fails, because one odd object must not hide a whole list: what Docker's types cannot hold is left out.
//
// No function changes its arguments. Results may share maps, lists and numbers with them, so replace those instead of writing to them. A
// spec shares nothing with the stored one.
package convert
