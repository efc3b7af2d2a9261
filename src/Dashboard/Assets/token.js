// The login token. Local storage is private to this origin, including its port, and the key is private to this dashboard.
const key = `coordination-token ${location.pathname}`;
const marker = '#token=';

let unsaved;

export function token() {
    try {
        return unsaved ?? localStorage.getItem(key) ?? '';
    } catch {
        return '';
    }
}

/** Accepts the token, or the whole link that contains it. */
export function setToken(text) {
    const value = encodeURI(text.split(marker).at(-1).trim().toWellFormed());
    try {
        localStorage.setItem(key, value);
    } catch {
        // The browser blocks storage, so the token lasts until the page is reloaded.
        unsaved = value;
    }
}

/** Takes the token of a login link out of the address bar. */
export function takeToken() {
    if (!location.hash.startsWith(marker)) return;
    setToken(location.hash);
    history.replaceState(null, '', '#/');
}
