import { h } from './dom.js';
import { setToken } from './token.js';

/** The form that replaces a page while the viewer has no valid token. */
export function login(reason, retry) {
    const onsubmit = event => {
        event.preventDefault();
        setToken(event.target.querySelector('input').value);
        retry();
    };
    return h('form', { class: 'card login', key: 'login', onsubmit },
        h('h2', null, 'Sign in'),
        h('p', { class: 'muted', role: 'alert' }, reason),
        h('label', null, 'Login token', h('input', { type: 'password', required: true, autocomplete: 'off' })),
        h('button', { class: 'primary' }, 'Sign in'));
}
