using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>
/// Runs the SASL exchange of the current connection. Kerberos steps can block, so each runs on its own thread and posts its result to the
/// I/O thread. Requires the I/O lock.
/// </summary>
internal sealed class SaslAuthenticator(SaslOptions options, TimeSpan ticketTimeout, RequestInbox inbox)
{
    // No other request is in flight during the exchange, so any ordinary xid works.
    private const int Xid = 1;

    // Limits the number of threads, because an abandoned attempt blocks a thread while the KDC does not respond.
    private const int MaxThreads = 4;

    private Exchange? _current;
    private int _threads;

    /// <summary>The time limit for computing the first SASL token, which may require a ticket from the KDC.</summary>
    public TimeSpan TicketTimeout => ticketTimeout;

    /// <summary>Computes the first token, without sending it.</summary>
    /// <param name="onStep">Receives the result of each step under the I/O lock, until <see cref="Stop"/> is called.</param>
    public void Start(ServerConnection connection, Action<SaslStep> onStep)
    {
        ISaslInitiator initiator = options.Mechanism == SaslMechanism.Kerberos
            ? new KerberosSaslInitiator(options, connection.Host)
            : new DigestSaslInitiator(options);
        _current = new(initiator, onStep);
        Run(_current, initiator.Start);
    }

    public void SendToken(ServerConnection connection)
    {
        _current!.AwaitsReply = true;
        connection.Write(new RequestHeader(Xid, OpCode.Sasl), new SaslToken(_current.Token));
    }

    /// <summary>Processes a frame from the server.</summary>
    /// <exception cref="JuteFormatException">The frame is malformed.</exception>
    public void HandleReply(ref JuteReader reader)
    {
        Exchange exchange = _current!;
        ReplyHeader header = ReplyHeader.Read(ref reader);
        bool isExpected = exchange.AwaitsReply && header.Xid == Xid;
        exchange.AwaitsReply = false;
        if (isExpected && header.Error == ErrorCode.Ok)
        {
            byte[]? token = SaslToken.Read(ref reader).Token;
            Run(exchange, () => exchange.Initiator.Continue(token));
            return;
        }

        exchange.OnStep(header.Error switch
        {
            _ when !isExpected => SaslStep.Retry("the server sent an unexpected response during SASL authentication"),
            ErrorCode.AuthFailed or ErrorCode.SessionClosedRequireAuth => SaslStep.Fail(Rejection()),
            ErrorCode.Unimplemented => SaslStep.NotOffered,
            _ => SaslStep.Retry($"the server responded to SASL authentication with {header.Error}"),
        });
    }

    /// <summary>Ends the exchange, if there is one. The result of a step that is still running is discarded.</summary>
    public void Stop()
    {
        if (_current is { IsBusy: false })
            _current.Initiator.Dispose();
        _current = null;
    }

    private string Rejection() => options.Mechanism == SaslMechanism.Kerberos
        ? "the server rejected the Kerberos ticket. Check that it uses Kerberos, that its keytab is current, and that the clocks agree"
        : "the server rejected the credentials. Check Sasl.UserName and Sasl.Password, and that the server uses DIGEST-MD5"
            + options.PasswordHint;

    private void Run(Exchange exchange, Func<SaslStep> step)
    {
        if (options.Mechanism != SaslMechanism.Kerberos)
        {
            Deliver(exchange, step());
        }
        else if (_threads == MaxThreads)
        {
            Deliver(exchange, SaslStep.Retry("the Kerberos KDC has not responded to earlier attempts"));
        }
        else if (HelperThread.TryStart("coordination kerberos", () => RunBlocking(exchange, step), out string? failure))
        {
            exchange.IsBusy = true;
            _threads++;
        }
        else
        {
            Deliver(exchange, SaslStep.Retry("Kerberos: " + failure));
        }
    }

    private void RunBlocking(Exchange exchange, Func<SaslStep> step)
    {
        SaslStep result;
        try
        {
            result = step();
        }
        catch (Exception e)
        {
            // An unhandled exception on this thread would end the process. Expected Kerberos failures are status codes, not exceptions.
            result = SaslStep.Fail("the system's Kerberos library failed: " + e.GetBaseException().Message);
        }

        if (!inbox.TryPost(Finish))
            exchange.Initiator.Dispose();

        void Finish()
        {
            exchange.IsBusy = false;
            _threads--;
            if (exchange == _current)
                Deliver(exchange, result);
            else
                exchange.Initiator.Dispose();
        }
    }

    private static void Deliver(Exchange exchange, SaslStep step)
    {
        exchange.Token = step.Token;
        exchange.OnStep(step);
    }

    private sealed class Exchange(ISaslInitiator initiator, Action<SaslStep> onStep)
    {
        public ISaslInitiator Initiator => initiator;

        public Action<SaslStep> OnStep => onStep;

        public byte[]? Token { get; set; }

        public bool AwaitsReply { get; set; }

        /// <summary>Whether another thread is using the initiator.</summary>
        public bool IsBusy { get; set; }
    }
}
