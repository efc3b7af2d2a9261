using System.Security.Cryptography;
using Microsoft.AspNetCore.DataProtection;

namespace Coordination.DataProtection;

/// <summary>Protects data with the current provider, and also reads what the previous provider protected.</summary>
internal sealed class FallbackProvider(IDataProtectionProvider current, IDataProtectionProvider previous) : IDataProtectionProvider
{
    public IDataProtector CreateProtector(string purpose) => new Protector(current.CreateProtector(purpose), previous.CreateProtector(purpose));

    private sealed class Protector(IDataProtector current, IDataProtector previous) : IPersistedDataProtector
    {
        public IDataProtector CreateProtector(string purpose) => new Protector(current.CreateProtector(purpose), previous.CreateProtector(purpose));

        public byte[] Protect(byte[] plaintext) => current.Protect(plaintext);

        public byte[] Unprotect(byte[] protectedData)
        {
            try
            {
                return current.Unprotect(protectedData);
            }
            catch (CryptographicException e) when (e.InnerException is not IOException)
            {
                // An IOException means that the keys cannot be loaded. A second attempt would only wait for the servers again.
                return previous.Unprotect(protectedData);
            }
        }

        public byte[] DangerousUnprotect(byte[] protectedData, bool ignoreRevocationErrors, out bool requiresMigration, out bool wasRevoked)
        {
            try
            {
                return ((IPersistedDataProtector)current)
                    .DangerousUnprotect(protectedData, ignoreRevocationErrors, out requiresMigration, out wasRevoked);
            }
            catch (CryptographicException e) when (e.InnerException is not IOException)
            {
                requiresMigration = true;
                return ((IPersistedDataProtector)previous).DangerousUnprotect(protectedData, ignoreRevocationErrors, out _, out wasRevoked);
            }
        }
    }
}
