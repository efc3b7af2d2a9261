// The code that an instance's page and the tour's page share.
export const $ = id => document.getElementById(id);
export const seconds = milliseconds => `${(milliseconds / 1000).toFixed(1)} s`;

// On both pages, "leader" is only a server role. The application's leader is called the elected instance.
export const serverRoles = {
  Leading: ['Leader', 'good'],
  Following: ['Follower'],
  Observing: ['Observer'],
  Looking: ['No leader', 'warn'],
  Paused: ['Paused', 'warn'],
  Stopped: ['Stopped', 'bad'],
};

// Unchanged text is left alone so that an update does not clear the user's selection.
export function setText(element, text) {
  if (element.textContent !== `${text}`)
    element.textContent = text;
}

export function setBadge(element, text, tone = '') {
  setText(element, text);
  element.dataset.tone = tone;
}

export function append(parent, tag, className = '') {
  return parent.appendChild(Object.assign(document.createElement(tag), { className }));
}

// Reuses existing elements so that an update does not interrupt a click or move the keyboard focus.
export function showList(list, items, create, update) {
  while (list.children.length > items.length)
    list.lastElementChild.remove();
  items.forEach((item, index) => update(list.children[index] ?? create(list), item));
}

// Sends a request and returns whether it succeeded.
export async function send(method, path, body) {
  setText($('message'), '');
  try {
    const response = await fetch(path, { method, body, headers: body ? { 'Content-Type': 'application/json' } : {} });
    if (!response.ok)
      setText($('message'), `The request failed (HTTP ${response.status}). Check the console output of LiveBoard and try again.`);
    return response.ok;
  } catch {
    setText($('message'), 'The request failed because LiveBoard did not respond. Check that it is running and try again.');
    return false;
  }
}

export async function saveMotto(event) {
  event.preventDefault();
  const input = $('motto-input');
  const value = input.value;

  // Keep the text if saving failed or the user has typed something else since.
  if (await send('PUT', '/api/motto', JSON.stringify(value)) && input.value === value)
    input.value = '';
}

// LiveBoard sends at least two events a second. A longer silence means that it is paused or unreachable.
const silenceLimit = 5000;

// EventSource reconnects automatically.
export function listen(path, show, showOffline) {
  let silenceTimer = setTimeout(showOffline, silenceLimit);
  const events = new EventSource(path);
  events.onerror = showOffline;
  events.onmessage = event => {
    clearTimeout(silenceTimer);
    silenceTimer = setTimeout(showOffline, silenceLimit);
    show(JSON.parse(event.data));
  };
}
