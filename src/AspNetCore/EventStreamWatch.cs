using System.Net.Mime;
using Coordination.Recipes;
using Microsoft.AspNetCore.Http;

namespace Coordination.AspNetCore;

/// <summary>
/// Corrects the records of a long request that turns out to be an event stream. A client need not announce one, and a quiet stream sets its
/// content type long before its response starts.
/// </summary>
internal sealed class EventStreamWatch : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private readonly LockScope _scope;
    private readonly ITimer _timer;
    private IHeaderDictionary? _headers;

    public EventStreamWatch(HttpResponse response, LockScope scope, TimeProvider time)
    {
        _headers = response.Headers;
        _scope = scope;
        _timer = time.CreateTimer(static watch => ((EventStreamWatch)watch!).Check(), this, Interval, Interval);
    }

    /// <summary>Call it before the request ends, because the server reuses the headers.</summary>
    public void Dispose()
    {
        Volatile.Write(ref _headers, null);
        _timer.Dispose();
    }

    private static async Task RecordStreamAsync(Hold hold)
    {
        try
        {
            await ContenderData.RewriteAsync(hold.Context.Client, hold.Contender, data => hold.IsHeld ? WorkMarker.AsStream(data) : data);
        }
        catch (Exception)
        {
            // The record is only diagnostic.
        }
    }

    private void Check()
    {
        if (!IsEventStream())
            return;

        Dispose();
        foreach (Hold hold in _scope.Holds.Where(static hold => hold.IsHeld))
            _ = RecordStreamAsync(hold);
    }

    private bool IsEventStream()
    {
        try
        {
            string? contentType = Volatile.Read(ref _headers)?.ContentType;
            return contentType?.StartsWith(MediaTypeNames.Text.EventStream, StringComparison.OrdinalIgnoreCase) == true;
        }
        catch (Exception)
        {
            // The handler was changing the headers. A read cannot damage them, and the next check repeats it.
            return false;
        }
    }
}
