import { token } from './token.js';

const timeout = 10_000;

const refusals = {
    401: 'You are signed out. Reload the page to sign in.',
    414: 'This path is longer than the web server accepts in a URL.',
};

async function send(url, options) {
    let response;
    try {
        response = await fetch(url, { redirect: 'manual', ...options, headers: { ...options.headers, 'X-Coordination-Token': token() } });
    } catch {
        throw new Error(options.method
            ? 'The dashboard did not respond. Check the current value before you try again.'
            : 'Cannot reach the dashboard. Retrying.');
    }
    if (response.ok) return response.json();
    const status = response.type === 'opaqueredirect' ? 401 : response.status;
    const reason = response.headers.get('Content-Type')?.startsWith('text/plain') && await response.text();
    const needsToken = response.headers.get('WWW-Authenticate') === 'CoordinationToken';
    const message = (!needsToken && refusals[status]) || reason || `The request failed with status ${status}.`;
    throw Object.assign(new Error(message), { status, needsToken });
}

export const read = (name, parameters) => send(`api/${name}?${new URLSearchParams(parameters)}`, { signal: AbortSignal.timeout(timeout) });

export const write = (name, body) => send(`api/${name}`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json', 'X-Coordination-Dashboard': '1' },
    body: JSON.stringify(body),
});

/** Reads a view, and asks again while the dashboard is still loading it. */
export async function readLoaded(name, parameters) {
    for (;;) {
        const reply = await read(name, parameters);
        if (reply.error) throw new Error(reply.error);
        if (!reply.connected) throw new Error(reply.problem);
        if (reply.data && reply.age < 2000) return reply.data;
    }
}
