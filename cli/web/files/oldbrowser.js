// Tells a browser that it is too old. It is no module, and has only old syntax, so that it runs where app.js does not.

// The oldest browsers of cli/page/browsers.js were the first ones with toSorted.
if (!('toSorted' in Array.prototype)) {
  var given = document.documentElement.dataset
  var wanted = (given.language || navigator.language).split('-')[0].toLowerCase()
  var tag = wanted in JSON.parse(given.languages || '{}') ? wanted : 'en'

  var request = new XMLHttpRequest()
  request.open('GET', '/ui/' + tag + '.json')
  request.onload = function () {
    var t = JSON.parse(request.responseText).web
    var notice = /** @type {HTMLElement} */ (document.getElementById('too-old'))
    notice.textContent = t.browserTooOld
    notice.hidden = false
  }
  request.send()
}
