global using Microsoft.AspNetCore.DataProtection.KeyManagement;
