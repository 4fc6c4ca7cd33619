// The login of this browser. Its key is in localStorage, where login.html has put it. A cookie could not
// keep it secret, because browsers send cookies to the servers on all ports of a host.

import { hmac } from './hmac.js'

const item = 'session' // name of the key in localStorage
const readKey = () => localStorage.getItem(item) ?? ''

// The address that `p2pshare ui` prints has a login code. It is needed if the key turns out to be invalid.
let code = /^#[0-9a-f]{64}$/.test(location.hash) ? location.hash : ''
if (code) {
  sessionStorage.setItem('door', code.slice(1))
  history.replaceState(null, '', '/')
}

let leaving = false

/**
 * authorization returns the value of the header Authorization for requests to the API.
 * @returns {string}
 */
export const authorization = () => 'Session ' + readKey()

/**
 * passFor returns the secret with which a link opens one file or directory until the logout. It does not reveal the key.
 * @param {string} subject "b3:HASH" or "file:PATH"
 * @returns {string}
 */
export const passFor = subject => hmac(readKey(), subject)

/**
 * checkLogin goes to the login page if the status of an answer shows that the key is invalid.
 * @param {number} status
 */
export function checkLogin(status) {
  if (status === 401) showLogin()
  else code = ''
}

/**
 * takeLoginCode returns the code with which this tab was opened, once.
 * @returns {string | null}
 */
export function takeLoginCode() {
  const opened = sessionStorage.getItem('door')
  sessionStorage.removeItem('door')
  return opened
}

/**
 * logOut ends the login with a request, deletes the key, and goes to the login page.
 * @param {() => Promise<unknown>} request
 */
export async function logOut(request) {
  leaving = true // another request may be refused first, and would leave the page before the key is deleted
  await request().finally(() => { leaving = false })
  localStorage.removeItem(item)
  showLogin()
}

function showLogin() {
  if (!leaving) location.replace('/?login' + code)
  leaving = true
}
