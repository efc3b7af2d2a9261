using Coordination.Recipes;
using Microsoft.Extensions.Logging;

namespace Coordination.ServiceDiscovery;

/// <summary>The URL of one instance, and whether a connection to it has failed recently.</summary>
internal sealed partial class InstanceEndpoint(string address, Uri url, TimeProvider time, ILogger logger)
{
    private const long Never = long.MinValue;

    private static readonly TimeSpan DownTime = TimeSpan.FromSeconds(10);

    private readonly string _basePath = BasePath.Of(url);
    private long _failedAt = Never;

    public Uri Url => url;

    /// <summary>Gets or sets the <see cref="ServiceTarget"/> that all registrations with this URL have, if any.</summary>
    public string? Target { get; set; }

    public bool IsDown => Volatile.Read(ref _failedAt) is not Never and long failedAt && time.GetElapsedTime(failedAt) < DownTime;

    public bool Serves(Uri request) =>
        request.Port == url.Port && request.Host == url.Host && request.Scheme == url.Scheme
        && BasePath.Begins(request.AbsolutePath, _basePath);

    /// <summary>Whether the caller has written this instance's path itself.</summary>
    public bool IsInPathOf(Uri called) => BasePath.Begins(called.AbsolutePath, _basePath);

    /// <summary>Rewrites a URL that this instance serves to the same resource on another instance.</summary>
    /// <param name="request">The URL, which handlers may have changed since it was resolved.</param>
    /// <param name="called">The URL before it was resolved.</param>
    /// <param name="other">The other instance.</param>
    public Uri Move(Uri request, Uri called, InstanceEndpoint other) =>
        BasePath.Combine(other.Url, request.PathAndQuery[(IsInPathOf(called) ? 0 : _basePath.Length)..]);

    public void ReportSuccess() => Volatile.Write(ref _failedAt, Never);

    public void ReportFailure(Exception exception)
    {
        if (Interlocked.Exchange(ref _failedAt, time.GetTimestamp()) == Never)
            InstanceUnreachable(logger, url.Authority, address, exception.GetBaseException().Message);
    }

    [LoggerMessage(3, LogLevel.Warning, "Cannot connect to instance {Instance} of {Address}. Calls go to its other instances. {Reason}")]
    private static partial void InstanceUnreachable(ILogger logger, string instance, string address, string reason);
}
