using System.Net;
using System.Net.Sockets;

namespace Coordination.Recipes;

/// <summary>What a failed send proves. The default value proves nothing, so the call fails.</summary>
/// <param name="MayResend">Whether the request may go to another instance.</param>
/// <param name="IsDown">Whether the instance is not at its address.</param>
/// <param name="WasReceived">Whether the instance may have received the request.</param>
internal readonly record struct SendVerdict(bool MayResend, bool IsDown, bool WasReceived);

/// <summary>One call to the primary handler. For both discovery APIs, it decides whether the request may be sent again.</summary>
internal sealed class SendAttempt : IDisposable
{
    private readonly HttpRequestMessage _request;
    private readonly Uri? _url;
    private readonly string? _header;
    private readonly KeptBody? _body;
    private readonly HttpContent? _keptContent;
    private readonly ResendGuard _guard;
    private readonly ConnectionWatch.Traffic? _traffic;
    private HttpRequestException? _refusal;

    /// <param name="target">The instance's <see cref="ServiceTarget"/>, if it has one.</param>
    /// <param name="body">What all attempts of the call keep of its body.</param>
    public SendAttempt(HttpRequestMessage request, string? target, KeptBody? body, ConnectionWatch? watch, bool canFailOver = true)
    {
        _request = request;
        _url = request.RequestUri;
        _header = ServiceTarget.AddTo(request, target);
        if (body is not null && body.Source == request.Content)
            (_body, _keptContent) = (body, request.Content = body.NewContent());
        _guard = canFailOver ? new(request) : ResendGuard.WithoutFailover(request);
        _traffic = watch?.Begin();
    }

    /// <summary>A redirect replaces the URL, possibly with an equal one, and means that the instance has already answered.</summary>
    public bool WasRedirected => !ReferenceEquals(_request.RequestUri, _url);

    // YARP attaches empty content to carry headers such as Content-Type.
    private bool HasBody => _request.Content is not (null or { Headers.ContentLength: 0 });

    private bool CanRepeatBody => !HasBody || (_body?.IsIntact ?? IsRepeatable(_request.Content));

    /// <summary>Returns the response, unless another service has refused the request.</summary>
    public HttpResponseMessage Accept(HttpResponseMessage response)
    {
        if (_header is null || !ServiceTarget.IsRefusal(response, _header))
            return response;

        response.Dispose();
        throw _refusal = new(
            OneLine($"The instance at {_url?.Authority} is still registered, but another service now has its address and refused the request."),
            inner: null,
            HttpStatusCode.MisdirectedRequest);
    }

    /// <param name="error">The error of the primary handler or of <see cref="Accept"/>.</param>
    /// <param name="primary">The primary handler, or handlers that only pass the request on to it.</param>
    public SendVerdict Evaluate(Exception error, HttpMessageHandler? primary, CancellationToken cancellationToken)
    {
        if (WasRedirected || cancellationToken.IsCancellationRequested)
            return default;
        if (error == _refusal)
            return new(MayResend: _guard.Writes <= 1 && CanRepeatBody, IsDown: true, WasReceived: false);

        // .NET may have serialized the body for an HTTP/2 stream that the instance refused, before it tried a new connection.
        if (ConnectFailure.Is(error, primary))
            return new(MayResend: _guard.Writes == 0 && _body?.IsIntact != false, IsDown: true, WasReceived: _traffic is { WasWritten: true });

        // After a close, .NET resends only a request without content. A drop proves no crash, because a handler can abort its request.
        bool isDropped = IsReset(error)
            || (_request.Content is not null && error is HttpRequestException { HttpRequestError: HttpRequestError.ResponseEnded });
        return isDropped && _traffic is { IsUnanswered: true } && !HasBody && !ResendGuard.IsPostOrPatch(_request)
            ? new(MayResend: true, IsDown: false, WasReceived: true)
            : default;
    }

    public void Dispose()
    {
        _guard.Dispose();
        if (_body is not null && _request.Content == _keptContent)
            _request.Content = _body.Source;
        if (_header is not null)
            _request.Headers.Remove(ServiceTarget.Header);
    }

    // Windows can report a reset as an abort, and a write after a reset fails with Shutdown.
    private static bool IsReset(Exception error) => error.GetBaseException()
        is SocketException { SocketErrorCode: SocketError.ConnectionReset or SocketError.ConnectionAborted or SocketError.Shutdown };

    private static bool IsRepeatable(HttpContent? content) => content switch
    {
        ByteArrayContent or ReadOnlyMemoryContent => true,
        StreamContent => content.ReadAsStreamAsync() is { IsCompletedSuccessfully: true, Result.CanSeek: true },
        MultipartContent parts => parts.All(IsRepeatable),
        _ => false,
    };
}

/// <summary>Limits how many instances receive one request, which could be what crashes them.</summary>
internal struct ReceiverLimit
{
    private const int MaxReceivers = 3;

    private int _receivers;

    /// <summary>Counts a failed send, and throws if it was the last one allowed.</summary>
    public void Count(SendVerdict verdict, Uri called, Exception error)
    {
        if (verdict.WasReceived && ++_receivers == MaxReceivers)
        {
            throw new HttpRequestException(
                HttpRequestError.ResponseEnded,
                OneLine($"The request was sent to {MaxReceivers} instances of {called.Scheme}://{called.Host}, and each dropped the connection "
                    + "before it responded. It is not sent to another instance, because it may be crashing them. Check their logs."),
                error);
        }
    }
}
