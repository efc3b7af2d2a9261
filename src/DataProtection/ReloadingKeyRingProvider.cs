using Microsoft.AspNetCore.DataProtection.AuthenticatedEncryption;
using Microsoft.AspNetCore.DataProtection.KeyManagement.Internal;
using Microsoft.Extensions.Logging;

namespace Coordination.DataProtection;

/// <summary>
/// Reloads the keys when a payload names an unknown key and the stored keys have changed. ASP.NET Core reloads for an unknown key only in
/// its first two minutes and has no public synchronous reload, so this class replaces ASP.NET Core's provider with a new instance.
/// </summary>
/// <param name="createProvider">Creates ASP.NET Core's provider, which loads the keys on first use.</param>
internal sealed partial class ReloadingKeyRingProvider(Func<IKeyRingProvider> createProvider, ZnodeXmlRepository repository, ILogger logger)
    : IKeyRingProvider
{
    private readonly Lock _gate = new();
    private volatile IKeyRingProvider _provider = createProvider();
    private volatile KeyRing? _ring;
    private long _checks;
    private long? _loadedRevision;

    public IKeyRing GetCurrentKeyRing()
    {
        IKeyRing current = _provider.GetCurrentKeyRing();
        return _ring is { } ring && ring.Inner == current ? ring : _ring = new(this, current);
    }

    [LoggerMessage(4001, LogLevel.Warning, "Cannot check for new Data Protection keys. Continuing with the keys in memory.")]
    private static partial void LogReloadFailed(ILogger logger, Exception exception);

    /// <summary>
    /// Checks for new keys. Any incoming request can trigger this, so concurrent callers share one check and never wait for a connection.
    /// </summary>
    private IKeyRing Reload()
    {
        long checksBefore = Interlocked.Read(ref _checks);
        lock (_gate)
        {
            // Skip the check if another thread began one after this call started, because that check would have found the new key.
            if (_checks == checksBefore && repository.IsConnected)
            {
                Interlocked.Increment(ref _checks);
                ReloadIfChanged();
            }
        }

        return _provider.GetCurrentKeyRing();
    }

    private void ReloadIfChanged()
    {
        try
        {
            long revision = repository.GetRevision();
            if (revision == _loadedRevision)
                return;

            IKeyRingProvider provider = createProvider();
            provider.GetCurrentKeyRing();
            (_provider, _loadedRevision) = (provider, revision);
        }
        catch (Exception e)
        {
            LogReloadFailed(logger, e);
        }
    }

    private sealed class KeyRing(ReloadingKeyRingProvider owner, IKeyRing inner) : IKeyRing
    {
        public IKeyRing Inner => inner;

        public IAuthenticatedEncryptor? DefaultAuthenticatedEncryptor => inner.DefaultAuthenticatedEncryptor;

        public Guid DefaultKeyId => inner.DefaultKeyId;

        public IAuthenticatedEncryptor? GetAuthenticatedEncryptorByKeyId(Guid keyId, out bool isRevoked) =>
            inner.GetAuthenticatedEncryptorByKeyId(keyId, out isRevoked) ?? owner.Reload().GetAuthenticatedEncryptorByKeyId(keyId, out isRevoked);
    }
}
