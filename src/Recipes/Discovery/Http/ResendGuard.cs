using System.Net.Http.Headers;

namespace Coordination.Recipes;

/// <summary>Keeps .NET's own resend of a request from hiding that an instance has received it.</summary>
/// <remarks>
/// If a connection closes before the response, .NET resends a request that has no content or is waiting for <c>100 Continue</c>. After a
/// crash that second attempt is refused, so the request would look unsent, although an endpoint can do its work without reading a body.
/// The guard therefore gives a POST or PATCH without content an empty body, which has the same headers. It removes
/// <c>Expect: 100-continue</c> if the body is small, and otherwise records how often the header was written.
/// </remarks>
internal readonly struct ResendGuard : IDisposable
{
    /// <summary>For a body up to this length, preventing a resend to the same instance matters more than an early refusal.</summary>
    private const int SmallBodyLength = 1024 * 1024;

    private readonly HttpRequestMessage _request;
    private readonly bool _addsContent;
    private readonly bool _expectsContinue;
    private readonly ObservedExpectation? _expectation;

    public ResendGuard(HttpRequestMessage request)
    {
        _request = request;
        _addsContent = request.Content is null && IsPostOrPatch(request);
        if (_addsContent)
            request.Content = new ByteArrayContent([]);

        _expectsContinue = request.Headers.ExpectContinue == true;
        if (!_expectsContinue)
            return;

        request.Headers.ExpectContinue = false;
        if (request.Content is { Headers.ContentLength: null or > SmallBodyLength })
        {
            _expectation = new();
            request.Headers.Expect.Add(_expectation);
        }
    }

    /// <summary>How often a request that kept its <c>Expect</c> header may have been written, whatever its last attempt ended with.</summary>
    public int Writes => _expectation?.Writes ?? 0;

    /// <summary>Returns the guard for a request that cannot fail over. It changes only a request whose body is in memory, or that has none.</summary>
    /// <remarks>Without <c>Expect</c>, a redirect or an authentication challenge would use up a stream that can be read only once.</remarks>
    public static ResendGuard WithoutFailover(HttpRequestMessage request) =>
        request.Content is null or ByteArrayContent or ReadOnlyMemoryContent ? new(request) : default;

    public static bool IsPostOrPatch(HttpRequestMessage request) => request.Method == HttpMethod.Post || request.Method == HttpMethod.Patch;

    public void Dispose()
    {
        if (_addsContent)
            _request.Content = null;
        if (_expectsContinue)
            _request.Headers.ExpectContinue = true;
    }

    /// <summary>.NET reports no event for one request's headers, but it formats their values only when it has a connection.</summary>
    private sealed class ObservedExpectation() : NameValueWithParametersHeaderValue("100-continue")
    {
        public int Writes { get; private set; }

        public override string ToString()
        {
            Writes++;
            return base.ToString();
        }
    }
}
